import type { RaftOptions } from '@quorate/patterns/consensus/raft';

/** Options for one Raft group. */
export interface GroupOptions extends Omit<RaftOptions, 'id' | 'random'> {
  /** A snapshot is taken after this many entries have been applied since the last one. Default 100,000. */
  readonly snapshotEntries?: number;
  /** A snapshot is also taken after this many bytes of entries. Default 64 MiB. */
  readonly snapshotBytes?: number;
  /** Entries kept before a snapshot, so that a slightly lagging follower does not need the snapshot. Default 10,000. */
  readonly trailingEntries?: number;
  /** Approximate limit on the size of those entries. Default 16 MiB. */
  readonly trailingBytes?: number;
  /** Timeout of a read barrier, in milliseconds. Default 5,000. */
  readonly readTimeoutMs?: number;
  /** Timeout of a leadership transfer, in milliseconds. Default: four election timeouts. */
  readonly transferTimeoutMs?: number;
  /** Proposals are refused as `overloaded` while more committed bytes than this wait to be applied. Default 64 MiB. */
  readonly applyBacklogBytesMax?: number;
  /** Maximum number of proposals per event-loop turn. More are refused as `overloaded`. Default 65,536. */
  readonly queuedProposalsMax?: number;
}

export type ResolvedGroupOptions = Required<
  Pick<
    GroupOptions,
    | 'electionTimeoutMs'
    | 'heartbeatIntervalMs'
    | 'snapshotEntries'
    | 'snapshotBytes'
    | 'trailingEntries'
    | 'trailingBytes'
    | 'readTimeoutMs'
    | 'transferTimeoutMs'
    | 'applyBacklogBytesMax'
    | 'queuedProposalsMax'
  >
>;

export function resolveGroupOptions(options: GroupOptions): ResolvedGroupOptions {
  const electionTimeoutMs = options.electionTimeoutMs ?? 300;
  return {
    electionTimeoutMs,
    heartbeatIntervalMs: options.heartbeatIntervalMs ?? 60,
    snapshotEntries: options.snapshotEntries ?? 100_000,
    snapshotBytes: options.snapshotBytes ?? 64 * 1024 * 1024,
    trailingEntries: options.trailingEntries ?? 10_000,
    trailingBytes: options.trailingBytes ?? 16 * 1024 * 1024,
    readTimeoutMs: options.readTimeoutMs ?? 5_000,
    transferTimeoutMs: options.transferTimeoutMs ?? 4 * electionTimeoutMs,
    applyBacklogBytesMax: options.applyBacklogBytesMax ?? 64 * 1024 * 1024,
    queuedProposalsMax: options.queuedProposalsMax ?? 65_536,
  };
}
