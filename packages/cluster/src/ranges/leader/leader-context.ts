import type { Env } from '@quorate/env';
import type { RangeState } from '../machine/range-state.ts';
import type { Router } from '../routing/router.ts';
import type { Settings } from '../settings.ts';
import type { Spawn } from '../support/jobs.ts';
import type { Leadership } from '../support/leadership.ts';
import type { CommandBatcher } from './command-batcher.ts';

/** What the parts of a range's leader share. */
export interface LeaderContext {
  readonly env: Pick<Env, 'clock' | 'tasks' | 'log'>;
  readonly settings: Settings;
  readonly router: Router;
  readonly leadership: Leadership;
  /** It is not replaced during a leadership, because a leader restores no snapshot. */
  readonly state: RangeState;
  readonly batcher: CommandBatcher;
  readonly spawn: Spawn;
}
