/** Loads Quorate from another checkout, so that one run can compare two commits. */
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';

/** The name of the other checkout in reports. It must not start with "Quorate", which marks this one. */
export const BASELINE = 'baseline';

/** Checks the value of `--against`, and returns it as an absolute path. */
export function checkoutAt(path: string): string {
  if (existsSync(join(path, 'node_modules/quorate'))) return resolve(path);
  throw new Error(`--against must be a checkout in which \`npm ci\` has run, got ${path}`);
}

/** Imports an entry point such as `quorate/engines` from the sources of `checkout`, or of this one if undefined. */
export function importFrom<Module>(checkout: string | undefined, specifier: string): Promise<Module> {
  if (checkout === undefined) return import(specifier);
  return import(pathToFileURL(createRequire(join(checkout, 'bench/package.json')).resolve(specifier)).href);
}
