export { type AdaptiveLimit, type AdaptiveLimitOptions, adaptiveLimit } from './adaptive-limit.ts';
export { type BatchedOptions, type BatchResult, batched } from './batched.ts';
export { type BulkheadGuard, type BulkheadOptions, bulkhead } from './bulkhead.ts';
export { type Cached, type CachedEvent, type CachedOptions, cached } from './cached.ts';
export { type Breaker, type BreakerOptions, type CircuitBreakerOptions, circuitBreaker } from './circuit-breaker.ts';
export {
  type BatchAnswer,
  GaveUpError,
  type InTurn,
  type InTurnOptions,
  inTurn,
  type OtherAnswer,
  type Places,
} from './deprecated.ts';
export { type FallbackHandler, type FallbackOptions, fallback } from './fallback.ts';
export type { Callable, CallOptions, Guard } from './guard.ts';
export { type HedgeOptions, hedge } from './hedge.ts';
export { type KeyedMutex, type KeyedMutexOptions, keyedMutex } from './keyed-mutex.ts';
export { type RateLimitOptions, rateLimit } from './rate-limit.ts';
export { type ResilientOptions, resilient } from './resilient.ts';
export { RetriesExhaustedError } from './retries-exhausted-error.ts';
export { type AttemptOptions, type RetryOptions, retry } from './retry.ts';
export { type SingleFlight, singleFlight } from './single-flight.ts';
export { type TimeoutOptions, timeout } from './timeout.ts';
