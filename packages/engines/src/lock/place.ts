import type { Running } from '../jobs/running.ts';
import type { Backend } from '../ports.ts';
import type { EngineEnv } from '../world.ts';
import type { LockHandle } from './held.ts';
import type { Holds } from './holds.ts';
import type { Lines } from './line.ts';

export interface Place<Tx> {
  readonly engine: Backend<Tx>;
  readonly env: EngineEnv;
  readonly lines: Lines;
  readonly running: Running;
  /** Everything that is held. */
  readonly holdings: Holds<LockHandle<Tx>>;
}
