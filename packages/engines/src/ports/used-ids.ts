/** How the stores of queues and streams refuse an id that they have with another fingerprint. */
import { EngineError } from '../runtime/errors/engine-error.ts';

/** By id, the stored fingerprints that differ from those in a request. */
export type UsedIds = ReadonlyMap<string, string>;

/**
 * Returns undefined unless an id is stored with another fingerprint. The texts are compared as they are, and only if
 * both exist.
 */
export function usedIdsAmong(
  items: readonly { readonly id: string; readonly fingerprint?: string | undefined }[],
  storedFingerprintOf: (id: string) => string | undefined,
): UsedIds | undefined {
  let used: Map<string, string> | undefined;
  for (const { id, fingerprint } of items) {
    const stored = fingerprint === undefined ? undefined : storedFingerprintOf(id);
    if (stored === undefined || stored === fingerprint) continue;
    used ??= new Map();
    used.set(id, stored);
  }
  return used;
}

/** The rejection of `QueueStore.add`. It leaves the caller's transaction usable. */
export class UsedIdsError extends EngineError {
  readonly used: UsedIds;

  /** @param mayHaveAdded Whether other jobs of the request may have been stored. */
  constructor(used: UsedIds, mayHaveAdded: boolean = false) {
    const outcome = mayHaveAdded ? 'unknown' : 'not-applied';
    super('mismatch', 'a job with this id was added with other content', { outcome });
    this.used = used;
  }
}
