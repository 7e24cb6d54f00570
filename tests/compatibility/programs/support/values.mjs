/** Constants that the samples were written with. */

export const TEXT = 'schlüssel/日本/😀';
/** For everything that must expire: 25 years. */
export const LONG_MS = 25 * 365 * 86_400_000;
export const FAR = Date.UTC(2060, 0);
export const STATES = ['waiting', 'delayed', 'running', 'completed', 'dead', 'cancelled'];
/** Workers delete finished runs and jobs by their own settings, so every worker of a workflow or a queue gets these. */
export const RUNNER = { keepMs: 4 * LONG_MS, ttlMs: 6000, pollMs: 100 };
export const WORKER = { ...RUNNER, keepDeadMs: 4 * LONG_MS };
/** Large values, which made the stores write snapshots beside their logs. */
export const BULKS = Array.from({ length: 20 }, (_, n) => `${n};`.padEnd(60_000, 'abcdefg'));
