/** Waiting, retrying, batching and renewing on the timers of an `Env`. Every package uses these, and keeps no copy. */
export { Batcher, type BatcherOptions } from './batcher.ts';
export { EarliestTimer } from './earliest-timer.ts';
export { KernelDriver, type TimedKernel } from './kernel-driver.ts';
export { Renewal, type RenewalOptions, renewalIntervalMs, repeat } from './renewal.ts';
export { backoff, type Delay, doubling, type RetryOptions, retry } from './retry.ts';
export { after, sleep, sleepUnlessAborted, type TimeEnv, waitAtMost, withTimeout } from './time.ts';
export { atEndOfTurn, nextMicrotask, nextTurn } from './turns.ts';
export { WakeableWait } from './wakeable-wait.ts';
