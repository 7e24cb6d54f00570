/** Former type names, kept so that existing programs compile. Those of backends are in `deprecated-ports.ts`. */

import type { CacheLoader } from '../features/cache/options.ts';
import type { JobContext, JobHandler } from '../features/cron/job.ts';
import type { MissedRunPolicy } from '../features/cron/job-record.ts';
import type { AcquireOptions, LockAcquireOptions } from '../features/lock/lock.ts';
import type { LockHandle } from '../features/lock/lock-handle.ts';
import type { MultiLock, MultiLockHandle } from '../features/lock/multi-lock.ts';
import type { DeadLetter } from '../features/outbox/outbox.ts';
import type { ConsumeOptions, RateLimiterOptions, RateLimitResult } from '../features/rate-limit/options.ts';
import type { RateLimiter } from '../features/rate-limit/rate-limiter.ts';
import type { SagaResult } from '../features/saga/results.ts';
import type { ExpiryOptions, WatchableStore } from '../ports/sharing.ts';

/** @deprecated Use {@link LockHandle}. */
export type Held<Tx = never> = LockHandle<Tx>;

/** @deprecated Use {@link MultiLock}. */
export type JointLock<Tx = never> = MultiLock<Tx>;

/** @deprecated Use {@link MultiLockHandle}. */
export type JointHeld<Tx = never> = MultiLockHandle<Tx>;

/** @deprecated Use {@link AcquireOptions}. */
export type TakeOptions = AcquireOptions;

/** @deprecated Use {@link LockAcquireOptions}. */
export type LockTakeOptions = LockAcquireOptions;

/** @deprecated Use {@link JobContext}. */
export type JobTurn<Tx> = JobContext<Tx>;

/** @deprecated Use {@link JobHandler}. */
export type JobWork<Tx> = JobHandler<Tx>;

/** @deprecated Use {@link MissedRunPolicy}. */
export type Missed = MissedRunPolicy;

/** @deprecated Use {@link RateLimiter}. */
export type Limit = RateLimiter;

/** @deprecated Use {@link RateLimiterOptions}. */
export type LimitOptions = RateLimiterOptions;

/** @deprecated Use {@link RateLimitResult}. */
export type Verdict = Pick<RateLimitResult, 'taken' | 'retryAfterMs'>;

/** @deprecated Use {@link ConsumeOptions}. */
export type SpendOptions = ConsumeOptions;

/** @deprecated Use {@link DeadLetter}. */
export type ParkedMessage<M = unknown> = DeadLetter<M>;

/** @deprecated Use {@link CacheLoader}. */
export type Load<V> = CacheLoader<V>;

/** @deprecated Use {@link SagaResult}. */
export type Ended<R> = SagaResult<R>;

/** @deprecated Use {@link ExpiryOptions}. */
export type EndOptions = ExpiryOptions;

/** @deprecated Use {@link WatchableStore}. */
export type ListenedStore<V = unknown> = WatchableStore<V>;
