import type { Env } from '@quorate/env';
import { GLOBALS } from './globals.ts';

/** The clock, timers and random source that a function uses. Pass a simulation's `Env` to run in virtual time. */
export type Runtime = Pick<Env, 'clock' | 'timers' | 'random'>;

/** The option shared by all functions that use time or randomness. */
export interface RuntimeOptions {
  /** Clock, timers and random source, for simulations and tests. Defaults to those of the JavaScript runtime. */
  readonly env?: Runtime | undefined;
}

export function runtimeOf(options: RuntimeOptions): Runtime {
  return options.env ?? GLOBALS;
}
