import type { ClockErrorBound } from '@quorate/patterns/time';
import type { GroupOptions } from '../raft/index.ts';
import type { RangeEngine } from './machine/engine.ts';

/** Options of the transactional key-value store. Give every node the same. */
export interface RangesConfig {
  /** The number of replicas of each range, if the cluster has that many members. Default 3. */
  readonly replicas?: number | undefined;
  /** The size at which a range is split, in bytes. Default 64 MiB. */
  readonly rangeBytesMax?: number | undefined;
  /** The rate of reads and commits at which a range is split. Default 10,000 per second. */
  readonly rangeOperationsMax?: number | undefined;
  /** The size of this node's replicas above which it refuses to store values. Default 1 GiB, or none with an engine. */
  readonly quotaBytes?: number | undefined;
  /** Opens the store that keeps this node's keys on disk. Default: keys are in memory, and durable through the log. */
  readonly openEngine?: ((directory: string) => Promise<RangeEngine>) | undefined;
  /**
   * Returns the error bound of this machine's wall clock. If the node that first uses the store has this option, the
   * cluster uses commit wait instead of the timestamp oracle for good, and every node needs it.
   */
  readonly clockBound?: (() => ClockErrorBound | undefined) | undefined;
  /** How long a node may be unreachable before its replicas are rebuilt elsewhere, in milliseconds. Default 300,000. */
  readonly replaceAfterMs?: number | undefined;
  /** How long a range is left alone before it may be merged automatically, in milliseconds. Default 300,000. */
  readonly mergeAfterMs?: number | undefined;
  /** How long old versions are kept for snapshots that have no pin, in milliseconds. Default 10,000. */
  readonly retentionMs?: number | undefined;
  /** Raft timeouts and snapshot thresholds of the ranges. */
  readonly raft?: GroupOptions | undefined;
}

type Tunable = Exclude<keyof RangesConfig, 'openEngine' | 'clockBound' | 'raft'>;
export type Settings = { readonly [K in Tunable]-?: number };

const MIB = 1024 * 1024;
export const RETENTION_MS = 10_000;

export function settingsOf(config: RangesConfig): Settings {
  return {
    replicas: config.replicas ?? 3,
    rangeBytesMax: config.rangeBytesMax ?? 64 * MIB,
    rangeOperationsMax: config.rangeOperationsMax ?? 10_000,
    quotaBytes: config.quotaBytes ?? (config.openEngine === undefined ? 1024 * MIB : Number.MAX_SAFE_INTEGER),
    replaceAfterMs: config.replaceAfterMs ?? 300_000,
    mergeAfterMs: config.mergeAfterMs ?? 300_000,
    retentionMs: config.retentionMs ?? RETENTION_MS,
  };
}

/** Says what is wrong with the options, if anything. */
export function objectionToRangesConfig(config: RangesConfig): string | undefined {
  const invalid = Object.entries(settingsOf(config)).find(([, value]) => !Number.isSafeInteger(value) || value < 1);
  return invalid && `expected ${invalid[0]} to be a whole number above 0, got ${invalid[1]}`;
}
