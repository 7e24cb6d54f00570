import type { Timers } from '@quorate/env';
import type { Instant } from '@quorate/patterns/base';
import type { PeerFailureDetector } from '../membership/index.ts';
import type { Shares } from './disk/shares.ts';
import type { Records } from './records/records.ts';
import type { PauseDetector } from './recovery/pause-detector.ts';
import type { Replicator } from './replication/replicator.ts';
import type { ActorIds } from './tombstones/tombstones.ts';

/** The local node's data and replication services. */
export interface DataHost {
  /** The fully replicated data. */
  readonly records: Records;
  readonly replicator: Replicator;
  readonly suspicions: PeerFailureDetector;
  readonly pauses: Pick<PauseDetector, 'over' | 'doubt'>;
  /** Counts reads and writes per key. See `inspection/hot-keys.ts`. */
  readonly heat: { note(kind: 'read' | 'write', store: string, key: string): void };
  /** The local copies of partitions. */
  readonly shares: Shares;
  /** The CRDT actor ID, which is unique to this run of the process. */
  readonly actor: string;
  /** Per-key actor IDs, which let deleted keys be replaced by compact tombstones. */
  readonly writers: ActorIds;
  readonly timers: Timers;
  /** Resolves when the records are on disk. Returns undefined if they already are, or there is no disk. */
  written(): Promise<void> | undefined;
  /** Set once the disk has failed. */
  readonly diskFailure: Error | undefined;
  wallMs(): number;
  monotonic(): Instant;
}
