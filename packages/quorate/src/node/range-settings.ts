import type { RangesConfig } from '@quorate/cluster/ranges';
import { readClockBoundFile } from '@quorate/env/node';
import type { NodeSettings } from '../config/node-settings.ts';
import { SettingsError } from '../config/settings-error.ts';
import { lmdbOpener } from './lmdb-engine.ts';

/** The ranges' Raft timeouts, as a multiple of the core's. Many groups share one event loop, so they get more time. */
const TIMEOUT_FACTOR = 2;

/** Translates a node's `kv*` settings. Throws a `SettingsError` if what they need is missing. */
export function rangesConfigOf(settings: NodeSettings): RangesConfig {
  const { kvClockBound: path } = settings;
  if (path !== undefined && readClockBoundFile(path) === undefined) {
    throw new SettingsError(`kvClockBound: ${path} is missing, or does not report a synchronized clock`);
  }
  return {
    replicas: settings.kvReplicas,
    rangeBytesMax: settings.kvRangeBytes,
    quotaBytes: settings.kvQuotaBytes,
    openEngine: settings.kvStorage === 'lmdb' ? lmdbOpener() : undefined,
    clockBound: path === undefined ? undefined : () => readClockBoundFile(path),
    raft: {
      electionTimeoutMs: TIMEOUT_FACTOR * settings.electionTimeoutMs,
      heartbeatIntervalMs: TIMEOUT_FACTOR * settings.heartbeatIntervalMs,
    },
  };
}
