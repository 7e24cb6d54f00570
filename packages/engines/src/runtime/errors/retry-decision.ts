/** What `retryable` and `retryAfterMs` mean on an error that the application's background work throws. */
import { isPermanent, requestedDelayMs } from './classify.ts';

/** What the feature's own options say about the failed work. */
export interface RetryPolicy {
  /** False if the failed attempt was the last one allowed. */
  readonly hasAttemptsLeft: boolean;
  /** The delay from the feature's `retryDelayMs`. It is called only if there will be a retry. */
  delayMs(): number;
}

export type RetryDecision =
  | { readonly kind: 'retry'; readonly delayMs: number }
  | { readonly kind: 'give-up'; readonly reason: 'permanent' | 'attempts-exhausted' };

/** `retryable: false` rules out another attempt. `retryAfterMs` lengthens the delay, up to an hour. */
export function decideRetry(error: unknown, policy: RetryPolicy): RetryDecision {
  if (isPermanent(error)) return { kind: 'give-up', reason: 'permanent' };
  if (!policy.hasAttemptsLeft) return { kind: 'give-up', reason: 'attempts-exhausted' };
  return { kind: 'retry', delayMs: Math.max(policy.delayMs(), Math.ceil(requestedDelayMs(error))) };
}
