/** Former names, kept so that existing programs continue to work. */
import type { BatchResult } from './batched.ts';
import type { BulkheadGuard } from './bulkhead.ts';
import type { FallbackHandler } from './fallback.ts';
import { type KeyedMutex, type KeyedMutexOptions, keyedMutex } from './keyed-mutex.ts';
import { RetriesExhaustedError } from './retries-exhausted-error.ts';

/** @deprecated Use {@link BatchResult}. */
export type BatchAnswer<R> = BatchResult<R>;

/** @deprecated Use {@link BulkheadGuard}. */
export type Places = BulkheadGuard;

/** @deprecated Use {@link FallbackHandler}. */
export type OtherAnswer<T> = FallbackHandler<T>;

/** @deprecated Use {@link keyedMutex}. */
export const inTurn: typeof keyedMutex = keyedMutex;

/** @deprecated Use {@link KeyedMutex}. */
export type InTurn = KeyedMutex;

/** @deprecated Use {@link KeyedMutexOptions}. */
export type InTurnOptions = KeyedMutexOptions;

/** @deprecated Use {@link RetriesExhaustedError}. */
export const GaveUpError: typeof RetriesExhaustedError = RetriesExhaustedError;
/** @deprecated Use {@link RetriesExhaustedError}. */
export type GaveUpError = RetriesExhaustedError;
