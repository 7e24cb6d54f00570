/**
 * The jobs of one debounce share an ordered key, so that a new payload waits for the attempts of the previous one. If
 * the application sets no key, they get one that it does not see.
 */
import { DEBOUNCE_KEY_PREFIX } from '../../ports/queue-store.ts';
import { fingerprintOf } from '../../runtime/fingerprint.ts';

export const debounceKeyOf = (dedupeKey: string): string =>
  DEBOUNCE_KEY_PREFIX + fingerprintOf([dedupeKey]).slice(0, 24);

/**
 * Returns the dedupe key that is stored for a debounce. It includes the job's `key`, so that each key is debounced
 * separately. A debounce cannot move the waiting job to another key.
 */
export const storedDedupeKeyOf = (dedupeKey: string, key: string | undefined): string =>
  key === undefined ? dedupeKey : DEBOUNCE_KEY_PREFIX + fingerprintOf([dedupeKey, key]).slice(0, 24);

/** Returns the key that the application has set. */
export const visibleKeyOf = ({ key }: { readonly key: string | undefined }): string | undefined =>
  key?.startsWith(DEBOUNCE_KEY_PREFIX) ? undefined : key;
