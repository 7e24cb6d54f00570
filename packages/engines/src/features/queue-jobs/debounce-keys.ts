/**
 * Derives the keys of debounced jobs. Debounced jobs with the same dedupe key share an ordered key, so that a new job
 * waits until the previous one has finished. If the application sets no `key`, they get a hidden one.
 */
import { DEBOUNCE_KEY_PREFIX } from '../../ports/queue-store.ts';
import { fingerprintOf } from '../../runtime/fingerprint.ts';

export const debounceKeyOf = (dedupeKey: string): string =>
  DEBOUNCE_KEY_PREFIX + fingerprintOf([dedupeKey]).slice(0, 24);

/**
 * Returns the dedupe key to store for a debounced job. If the job has a `key`, both are hashed together, so that jobs
 * with different keys never replace each other. A replacement could not change the existing job's key.
 */
export const storedDedupeKeyOf = (dedupeKey: string, key: string | undefined): string =>
  key === undefined ? dedupeKey : DEBOUNCE_KEY_PREFIX + fingerprintOf([dedupeKey, key]).slice(0, 24);

/** Returns the job's key if the application has set it. A key that was generated for debouncing is hidden. */
export const visibleKeyOf = ({ key }: { readonly key: string | undefined }): string | undefined =>
  key?.startsWith(DEBOUNCE_KEY_PREFIX) ? undefined : key;
