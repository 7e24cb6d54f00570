import { fieldOf } from '@quorate/patterns/base';

/** The `retryAfterMs` of whatever was thrown, or of the last failure of a `retry()`, up to `maxMs`; 0 when it has none. */
export function askedPauseMs(error: unknown, maxMs: number): number {
  const told = fieldOf(error, 'name') === 'GaveUpError' ? fieldOf(error, 'cause') : error;
  const retryAfterMs = fieldOf(told, 'retryAfterMs');
  return typeof retryAfterMs === 'number' && retryAfterMs > 0 ? Math.min(retryAfterMs, maxMs) : 0;
}
