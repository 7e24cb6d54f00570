import type { Timers } from '@quorate/env';
import type { Instant } from '@quorate/patterns/base';
import type { PeerFailureDetector } from '../membership/index.ts';
import type { Shares } from './disk/shares.ts';
import type { Records } from './records/records.ts';
import type { PauseDetector } from './recovery/pause-detector.ts';
import type { Replicator } from './replication/replicator.ts';
import type { ActorIds } from './tombstones/tombstones.ts';

/** The data that all processes have, as that of the process one is in. */
export interface DataHost {
  readonly records: Records;
  readonly replicator: Replicator;
  readonly suspicions: PeerFailureDetector;
  readonly pauses: Pick<PauseDetector, 'over' | 'doubt'>;
  /** Counts what is done with keys: see `inspection/heat.ts`. */
  readonly heat: { note(kind: 'read' | 'write', store: string, key: string): void };
  /** What this process has of data that not all have. */
  readonly shares: Shares;
  /** Who writes here: another one for each run of a process. */
  readonly actor: string;
  /** The same for keys that are to leave nothing behind. */
  readonly writers: ActorIds;
  readonly timers: Timers;
  /** Resolves when all that the records hold is on the disk; undefined when it is there already, or there is none. */
  written(): Promise<void> | undefined;
  /** Once the disk has failed. */
  readonly diskFailure: Error | undefined;
  wallMs(): number;
  monotonic(): Instant;
}
