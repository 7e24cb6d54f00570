import type { Backend } from '../../ports/backend.ts';
import { invalid } from '../../runtime/errors/engine-error.ts';
import { checkAbove, clampDuration } from '../../runtime/validation/arguments.ts';

/** The default lease duration. */
export const TTL_MS = 10_000;

/** Validates the requested TTL. Without one, returns the default or the backend's minimum, whichever is larger. */
export function ttlOn<Tx>(
  { name, guarantees }: Backend<Tx>,
  requestedMs: number | undefined,
  defaultMs: number = TTL_MS,
): number {
  const { ttlMinMs } = guarantees;
  const ttlMs = checkAbove('ttlMs', requestedMs ?? Math.max(defaultMs, ttlMinMs), 0);
  if (ttlMs < ttlMinMs) throw invalid(`ttlMs must be at least ${ttlMinMs} on ${name}, not ${ttlMs}`);
  return clampDuration(ttlMs);
}
