/** The `retryAfterMs` of whatever was thrown, or of the last failure of a `retry()`, up to `maxMs`; 0 when it has none. */
export function askedPauseMs(error: unknown, maxMs: number): number {
  const told: unknown = Object(error).name === 'GaveUpError' ? (error as Error).cause : error;
  const { retryAfterMs } = Object(told) as { readonly retryAfterMs?: unknown };
  return typeof retryAfterMs === 'number' && retryAfterMs > 0 ? Math.min(retryAfterMs, maxMs) : 0;
}
