import type { Env } from '@quorate/env';

/** The parts of the environment that the key-value API needs. With `tasks`, more reads share a request. */
export type KvEnv = Pick<Env, 'clock' | 'timers' | 'random'> & Partial<Pick<Env, 'tasks'>>;
