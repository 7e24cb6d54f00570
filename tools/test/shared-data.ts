import { existsSync } from 'node:fs';
import { resolve } from 'node:path';

/**
 * Finds public test data, which is kept outside the repository. Prints a warning if it is absent.
 *
 * `QUORATE_SHARED_DIR` names the outside folder, relative to the repository's root. `.ci/lib.sh` has the same default.
 */
export function sharedData(name: string): { readonly path: string; readonly isPresent: boolean } {
  const path = resolve(import.meta.dirname, '../..', process.env['QUORATE_SHARED_DIR'] || '../shared', 'data', name);
  const isPresent = existsSync(path);
  if (!isPresent)
    console.warn(`skipped: ${path} does not exist. QUORATE_SHARED_DIR names the folder that holds data/.`);
  return { path, isPresent };
}
