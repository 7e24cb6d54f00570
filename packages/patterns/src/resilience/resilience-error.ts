import { withoutStack } from '../base/index.ts';

/**
 * Why a policy ended a call.
 *
 * - `timed-out`: the timeout expired. The operation may have taken effect.
 * - `circuit-open`: too many recent calls failed. Retry after `retryAfterMs`.
 * - `bulkhead-full`: all permits are in use and the queue is full.
 * - `limit-reached`: the adaptive concurrency limit is reached.
 * - `rate-limited`: the rate limit is exceeded. A token is available after `retryAfterMs`.
 * - `throttled`: the service is rejecting many requests, so this one was not sent.
 */
export type ResilienceErrorCode =
  'timed-out' | 'circuit-open' | 'bulkhead-full' | 'limit-reached' | 'rate-limited' | 'throttled';

/** Whether a rejected or abandoned call may have taken effect. */
export type CallOutcome = 'not-applied' | 'unknown';

/**
 * Thrown when a policy ends a call. It has no stack trace, because rejections are frequent and `code` identifies the
 * source.
 */
export class ResilienceError extends Error {
  override readonly name = 'ResilienceError';
  readonly code: ResilienceErrorCode;
  /** Whether a later retry may succeed. Always true. */
  readonly retryable: boolean = true;
  readonly outcome: CallOutcome;
  /** Minimum delay before a retry is useful, in milliseconds, or undefined if unknown. */
  readonly retryAfterMs: number | undefined;

  private constructor(code: ResilienceErrorCode, message: string, retryAfterMs: number | undefined) {
    super(message);
    this.code = code;
    this.outcome = code === 'timed-out' ? 'unknown' : 'not-applied';
    this.retryAfterMs = retryAfterMs;
  }

  /** Creates an error without capturing a stack trace. */
  static of(code: ResilienceErrorCode, message: string, retryAfterMs?: number): ResilienceError {
    return withoutStack(() => new ResilienceError(code, message, retryAfterMs));
  }
}

/** Whether the error has the code `timed-out`. */
export function isTimeout(error: unknown): boolean {
  return typeof error === 'object' && error !== null && (error as { code?: unknown }).code === 'timed-out';
}

/** Like `isTimeout`, but also accepts the platform's `TimeoutError`, as from `AbortSignal.timeout`. */
export function isTimeUp(error: unknown): boolean {
  return isTimeout(error) || (error as { name?: unknown } | null | undefined)?.name === 'TimeoutError';
}

/**
 * Whether the error is a cancellation by the caller (`AbortError`), which says nothing about the service. Node.js also
 * reports signal timeouts as an `AbortError` with the timeout as its cause; those are excluded.
 */
export function isAbort(error: unknown): boolean {
  if (typeof error !== 'object' || error === null || (error as { name?: unknown }).name !== 'AbortError') return false;
  return !isTimeUp((error as { cause?: unknown }).cause);
}

/** Whether a policy rejected the call before it reached the service. */
export function isRefusal(error: unknown): boolean {
  return error instanceof ResilienceError && error.outcome === 'not-applied';
}

export function isOpenCircuit(error: unknown): boolean {
  return typeof error === 'object' && error !== null && (error as { code?: unknown }).code === 'circuit-open';
}

/** Whether a retry may succeed. False if the error has `retryable: false` or is a cancellation by the caller. */
export function isNotFinal(error: unknown): boolean {
  const retryable = typeof error === 'object' && error !== null ? (error as { retryable?: unknown }).retryable : true;
  return retryable === undefined ? !isAbort(error) : retryable !== false;
}

/**
 * Returns the retry delay that an error requests, from `retryAfterMs` or gRPC metadata, or undefined if there is none.
 * Infinity means "do not retry", as does a negative or unparsable value (gRPC proposal A6, "Pushback").
 */
export function pushbackMs(error: unknown): number | undefined {
  if (typeof error !== 'object' || error === null) return undefined;
  const said = (error as { retryAfterMs?: unknown }).retryAfterMs ?? pushbackOfGrpc(error);
  if (said === undefined || said === null) return undefined;
  const ms = typeof said === 'string' && said.trim() !== '' ? Number(said) : said;
  return typeof ms === 'number' && ms >= 0 ? ms : Number.POSITIVE_INFINITY;
}

function pushbackOfGrpc(error: { readonly metadata?: unknown }): unknown {
  const metadata = error.metadata as { readonly get?: unknown } | null | undefined;
  if (typeof metadata?.get !== 'function') return undefined;
  const said: unknown = metadata.get('grpc-retry-pushback-ms');
  return Array.isArray(said) ? said[0] : said;
}
