import type { Backend } from '../../ports/backend.ts';
import { invalid } from '../../runtime/errors/engine-error.ts';
import { checkAbove, clampDuration } from '../../runtime/validation/arguments.ts';

/** Of a lease, unless its holder says otherwise. */
export const TTL_MS = 10_000;

/** What was asked for; else what is usual, or the least that the engine grants. */
export function ttlOn<Tx>(
  { name, guarantees }: Backend<Tx>,
  askedMs: number | undefined,
  usualMs: number = TTL_MS,
): number {
  const { ttlMinMs } = guarantees;
  const ttlMs = checkAbove('ttlMs', askedMs ?? Math.max(usualMs, ttlMinMs), 0);
  if (ttlMs < ttlMinMs) throw invalid(`ttlMs must be at least ${ttlMinMs} on ${name}, not ${ttlMs}`);
  return clampDuration(ttlMs);
}
