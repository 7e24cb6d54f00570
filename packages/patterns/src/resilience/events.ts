import type { CircuitState } from './circuit/circuit.ts';

/** An event published by a policy. `policy` is the `name` from its options. */
export type ResilienceEvent =
  | {
      readonly kind: 'retry';
      readonly policy: string;
      readonly attempt: number;
      readonly delayMs: number;
      readonly error: unknown;
    }
  /** Retrying stopped: attempts are exhausted, the error is not retryable, or the budget is spent. */
  | {
      readonly kind: 'gave-up';
      readonly policy: string;
      readonly attempts: number;
      readonly why: 'attempts' | 'error' | 'budget';
      readonly error: unknown;
    }
  | { readonly kind: 'timed-out'; readonly policy: string; readonly timeoutMs: number }
  | { readonly kind: 'circuit'; readonly policy: string; readonly from: CircuitState; readonly to: CircuitState }
  /** A call was rejected. `code` is the error code. */
  | { readonly kind: 'refused'; readonly policy: string; readonly code: string }
  | { readonly kind: 'hedged'; readonly policy: string; readonly attempt: number; readonly delayMs: number }
  | { readonly kind: 'fell-back'; readonly policy: string; readonly error: unknown }
  | { readonly kind: 'limit'; readonly policy: string; readonly from: number; readonly to: number };

/**
 * Receives policy events. A `node:diagnostics_channel` channel fits: pass `channel('quorate.resilience')`. Events are
 * not created without subscribers. `publish` must not throw, or the call concerned would never settle.
 */
export interface EventChannel {
  readonly hasSubscribers: boolean;
  publish(event: ResilienceEvent): void;
}

/** Options common to all policies. */
export interface PolicyOptions {
  /** Appears in errors and events. Default: the policy's kind. */
  readonly name?: string;
  readonly events?: EventChannel;
}
