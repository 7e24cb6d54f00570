/**
 * Decides who caused the failure of an attempt. `fetch`, the agent and the proxies report what they observed, and only
 * the instance's own faults count towards ejection and the circuit breaker.
 */
import { fieldOf } from '@quorate/patterns/base';

/**
 * How one attempt to reach an instance ended. The last two do not count against the instance.
 *
 * - `success`: it responded with a status below 500, or accepted the connection.
 * - `server-error`: it responded with a 5xx status other than 502 to 504.
 * - `unavailable`: it responded with 502, 503 or 504.
 * - `no-response`: the connection broke or timed out. The instance may have processed the request.
 * - `not-connected`: no connection was made, so the instance has not seen the request.
 * - `connection-closed`: it closed an idle connection, or one whose upload it refused. It may have processed the
 *   request.
 * - `cancelled`: the caller gave up, or caused the failure.
 */
export type AttemptOutcome =
  'success' | 'server-error' | 'unavailable' | 'no-response' | 'not-connected' | 'connection-closed' | 'cancelled';

/** What a client observed of an attempt that got no response. */
export type Failure =
  | { readonly kind: 'not-connected'; readonly error: unknown }
  /** The caller aborted the request, or its body failed, or the request was invalid. */
  | { readonly kind: 'cancelled' }
  /** `bodyStalledMs` is the time for which the attempt has been waiting for the caller's next part of the body. */
  | {
      readonly kind: 'timed-out';
      readonly isCallersDeadline: boolean;
      readonly waitedMs: number;
      readonly bodyStalledMs: number;
    }
  /** `wasIdle`: the connection had served an earlier request, and has delivered no byte since. */
  | { readonly kind: 'broken'; readonly error: unknown; readonly wasIdle: boolean; readonly bodyStalledMs: number };

/** A party that keeps the other waiting for less than this is not at fault when the other gives up. */
const PATIENCE_MS = 1000;
/** This process has run out of descriptors, ports or memory. */
const LOCAL_SHORTAGES: readonly unknown[] = ['EMFILE', 'ENFILE', 'ENOBUFS', 'ENOMEM'];
const HEADERS_TOO_LARGE: readonly unknown[] = ['HPE_HEADER_OVERFLOW', 'UND_ERR_HEADERS_OVERFLOW'];

export function outcomeOfStatus(status: number): AttemptOutcome {
  if (status < 500) return 'success';
  return status >= 502 && status <= 504 ? 'unavailable' : 'server-error';
}

export function outcomeOfFailure(failure: Failure): AttemptOutcome {
  switch (failure.kind) {
    case 'cancelled':
      return 'cancelled';
    case 'not-connected':
      return LOCAL_SHORTAGES.includes(fieldOf(failure.error, 'code')) ? 'cancelled' : 'not-connected';
    case 'timed-out': {
      const { isCallersDeadline, waitedMs, bodyStalledMs } = failure;
      return bodyStalledMs > 0 || (isCallersDeadline && waitedMs < PATIENCE_MS) ? 'cancelled' : 'no-response';
    }
    case 'broken': {
      const { error, wasIdle, bodyStalledMs } = failure;
      // The limit on headers is the caller's own.
      if (isHeaderOverflow(error) || bodyStalledMs >= PATIENCE_MS) return 'cancelled';
      // A failed write hides the response with which the instance may have refused the upload.
      return wasIdle || fieldOf(error, 'syscall') === 'write' ? 'connection-closed' : 'no-response';
    }
  }
}

export function isHeaderOverflow(error: unknown): boolean {
  return HEADERS_TOO_LARGE.includes(fieldOf(error, 'code'));
}

const IDEMPOTENT_METHODS = new Set(['GET', 'HEAD', 'OPTIONS', 'TRACE', 'PUT', 'DELETE']);

/** RFC 9110, section 9.2.2. */
export function isIdempotent(method: string): boolean {
  return IDEMPOTENT_METHODS.has(method.toUpperCase());
}
