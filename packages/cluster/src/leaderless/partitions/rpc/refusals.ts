/** Refusals between the replicas of a partition. On the wire, a refusal is only a text. */
import { isTypeMismatch } from '../../api/type-mismatch.ts';

/** A request that was not applied. */
export interface Refusal {
  readonly kind: 'refused';
  /** The explanation, for error messages. */
  readonly why: string;
  /** Set for the refusals that callers treat specially. */
  readonly reason?: 'other-type' | 'process-paused';
}

/**
 * The refusal of a write by a process that was paused. The caller may have written the key again through another
 * replica in the meantime, and the late write would overwrite that.
 *
 * This text is part of the wire format: processes of all releases compare it, and retry the write. Do not reword it.
 */
export const PROCESS_PAUSED = 'the process that was to write it has stood still';

/** Decodes the text of a refusal from another process. */
export function decodeRefusal(why: string): Refusal {
  if (why === PROCESS_PAUSED) return { kind: 'refused', why, reason: 'process-paused' };
  return isTypeMismatch(why) ? { kind: 'refused', why, reason: 'other-type' } : { kind: 'refused', why };
}

/** Throws a `TypeError` if a replica refused a request because of the store's type. */
export function expectSameType({ reason, why }: Refusal): void {
  if (reason === 'other-type') throw new TypeError(why);
}
