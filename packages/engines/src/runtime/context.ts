import type { Running } from '../features/cron/running.ts';
import type { Backend } from '../ports/backend.ts';
import type { EngineEnv } from './async/time.ts';
import type { LockHandle } from '../features/lock/lock-handle.ts';
import type { Holds } from '../features/lock/holds.ts';
import type { Lines } from '../features/lock/wait-queues.ts';

export interface Place<Tx> {
  readonly engine: Backend<Tx>;
  readonly env: EngineEnv;
  readonly lines: Lines;
  readonly running: Running;
  /** Everything that is held. */
  readonly holdings: Holds<LockHandle<Tx>>;
}
