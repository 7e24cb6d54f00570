/** The `retryAfterMs` of whatever was thrown, up to `maxMs`; 0 when it has none. */
export function askedPauseMs(error: unknown, maxMs: number): number {
  const { retryAfterMs } = Object(error) as { readonly retryAfterMs?: unknown };
  return typeof retryAfterMs === 'number' && retryAfterMs > 0 ? Math.min(retryAfterMs, maxMs) : 0;
}
