import type { KeyResult } from './idempotency-keys.ts';
import type { SagaContext } from './saga.ts';

/** @deprecated Use {@link KeyResult}. */
export type KeyVerdict<R> = KeyResult<R>;
/** @deprecated Use {@link SagaContext}. */
export type SagaWorld<I, R> = SagaContext<I, R>;
