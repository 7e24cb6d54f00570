/**
 * How one attempt to reach an instance ended.
 *
 * - `success`: it responded with a status below 500, or accepted the connection.
 * - `server-error`: it responded with a 5xx status other than 502 to 504.
 * - `unavailable`: it responded with 502, 503 or 504.
 * - `no-response`: the connection broke or timed out. The instance may have processed the request.
 * - `not-connected`: no connection was made, so the instance has not seen the request.
 * - `cancelled`: the caller gave up.
 */
export type AttemptOutcome = 'success' | 'server-error' | 'unavailable' | 'no-response' | 'not-connected' | 'cancelled';

export function outcomeOfStatus(status: number): AttemptOutcome {
  if (status < 500) return 'success';
  return status >= 502 && status <= 504 ? 'unavailable' : 'server-error';
}

const IDEMPOTENT_METHODS = new Set(['GET', 'HEAD', 'OPTIONS', 'TRACE', 'PUT', 'DELETE']);

/** RFC 9110, section 9.2.2. */
export function isIdempotent(method: string): boolean {
  return IDEMPOTENT_METHODS.has(method.toUpperCase());
}
