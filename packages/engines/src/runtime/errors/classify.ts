/**
 * Decides what an error means for retries. Every decision is based on the typed fields `code`, `reason` and
 * `retryable`, which each backend sets when it translates its driver's errors.
 */
import { fieldOf } from '@quorate/patterns/base';
import { EngineError, type EngineErrorReason, isCallbackReason, isInstance, nameOf } from './engine-error.ts';

/** Whether the application's codec, schema or hook has failed. The work must be retried, or the failure reported. */
export const isCallbackFailure = (error: unknown): error is EngineError =>
  isInstance(EngineError, error) && isCallbackReason(error.reason);

/** This process lacks the application's codec. Another may do the work, but waiting here does not help. */
export const lacksCodec = (error: unknown): boolean =>
  isInstance(EngineError, error) && error.reason === 'codec-required';

/** Whether the same request to the backend may succeed later. */
export const isTransient = (error: unknown): error is EngineError =>
  isInstance(EngineError, error) && error.retryable && !isCallbackReason(error.reason);

/** Whether the backend was unreachable or did not respond. */
export const isOutage = (error: unknown): error is EngineError =>
  isInstance(EngineError, error) && (error.code === 'unavailable' || error.code === 'timed-out');

/** Whether a request failed because of a burst or a full pool in this process, which says nothing about the server. */
export const isOverload = (error: unknown): boolean => isOutage(error) && error.reason === 'overloaded';

/** The application's work has returned a `Response` with a failure status. */
export class FailedResponse extends EngineError {}

/**
 * Whether the application's work has failed because the backend is full or unreachable. A wait that has timed out, a
 * failed response and a discovered service that is down are not the backend's fault.
 */
export function isBackendDown(error: unknown): boolean {
  if (!isInstance(EngineError, error) || error instanceof FailedResponse) return false;
  const { code, reason } = error;
  if (code === 'unavailable') return reason !== 'no-instances' && reason !== 'circuit-open';
  return reason === 'no-space' || (code === 'timed-out' && (reason === 'no-response' || reason === 'overloaded'));
}

const CAUSES_MAX = 4;

/** Also inspects causes, because Node.js and many packages wrap the reason of a signal in an `AbortError`. */
export function isCausedByClose(error: unknown, depth: number = CAUSES_MAX): boolean {
  if (isInstance(EngineError, error)) return error.code === 'closed';
  return depth > 0 && isCausedByClose(fieldOf(error, 'cause'), depth - 1);
}

/** Reasons that concern the user or the connection, not the data. */
const ACCESS_REASONS: readonly (EngineErrorReason | undefined)[] = [
  'permission-denied',
  'permission-pending',
  'login-rejected',
  'password-expired',
  'tls',
];

/** No backend is known to refuse a smaller write in its default configuration. */
export const LARGE_BYTES = 32_768;

/**
 * Whether a refusal is unrelated to the `bytes` being written, so that the write is worth retrying. A script that
 * revokes and regrants privileges causes such refusals for a moment. A refusal without a known reason counts as "too
 * large" only for writes of {@link LARGE_BYTES} or more.
 */
export function isDenied(error: unknown, bytes: number = 0): boolean {
  if (!(error instanceof EngineError) || lacksCodec(error)) return false;
  const { code, reason } = error;
  // A table can be reported as missing if the user may not use its schema. An old schema, though, will not recover.
  if (code === 'not-prepared') return reason !== 'schema-outdated';
  return code === 'refused' && (ACCESS_REASONS.includes(reason) || (bytes < LARGE_BYTES && reason !== 'too-large'));
}

/** Whether a write of `bytes` was refused because of its size, or presumably so. */
export const isTooLarge = (error: unknown, bytes: number): error is EngineError =>
  error instanceof EngineError &&
  error.code === 'refused' &&
  !isCallbackReason(error.reason) &&
  !isDenied(error, bytes);

/** How long a caller whose work is done waits for such a denial to end. */
export const DENIED_MS = 5000;

/** Quorate's error classes that have an `outcome`. Matched by name, because a bundle may contain several copies. */
const QUORATE_ERRORS =
  /^(?:Actor|Core|Engine|Group|Kv|QueueClosed|QueueFull|Register|Resilience|Response|RetriesExhausted|Saga|Transport)Error$/;

/** Codes that are final for one call only. Another attempt of the work acquires a new lease or runs elsewhere. */
const FINAL_FOR_ONE_CALL: readonly unknown[] = [
  'lease-lost',
  'session-expired',
  'gave-up',
  'closed',
  'stopped',
  'aborted',
];

/** Whether the application's work failed with the error of a Quorate call that it made. */
export const isQuorateError = (error: unknown): boolean => QUORATE_ERRORS.test(nameOf(error));

/** Whether the application's work threw an error that rules out another attempt. */
export function isPermanent(error: unknown): boolean {
  if (fieldOf(error, 'retryable') !== false) return false;
  return !(isQuorateError(error) && FINAL_FOR_ONE_CALL.includes(fieldOf(error, 'code')));
}

/** A mistaken `Retry-After` must not block work for longer than this. */
const REQUESTED_DELAY_MAX_MS = 3_600_000;

/** The `retryAfterMs` of a thrown value, or of the last failure of a `retry()`, up to `maxMs`. 0 if it has none. */
export function requestedDelayMs(error: unknown, maxMs: number = REQUESTED_DELAY_MAX_MS): number {
  const failure = fieldOf(error, 'name') === 'RetriesExhaustedError' ? fieldOf(error, 'cause') : error;
  const retryAfterMs = fieldOf(failure, 'retryAfterMs');
  return typeof retryAfterMs === 'number' && retryAfterMs > 0 ? Math.min(retryAfterMs, maxMs) : 0;
}
