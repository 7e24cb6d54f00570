/** Loads Quorate from another checkout, so that one run can compare two commits. */
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';

/** The name of the other checkout in reports. It must not start with "Quorate", which marks this one. */
export const BASELINE = 'baseline';

/** Holds the value of `--against`, so that child processes have it too. */
const VARIABLE = 'QUORATE_BENCH_AGAINST';

export function compareWith(checkout: string): void {
  if (!existsSync(join(checkout, 'node_modules/quorate')))
    throw new Error(`--against must be a checkout in which \`npm ci\` has run, got ${checkout}`);
  process.env[VARIABLE] = resolve(checkout);
}

/** Returns the other checkout's contender as a list, which is empty without `--against`. */
export function baselines<Contender>(contenderOf: (checkout: string) => Contender): Contender[] {
  const checkout = process.env[VARIABLE];
  return checkout === undefined ? [] : [contenderOf(checkout)];
}

interface EntryPoints {
  quorate: typeof import('quorate');
  'quorate/actors': typeof import('quorate/actors');
  'quorate/engines': typeof import('quorate/engines');
  'quorate/engines/postgres': typeof import('quorate/engines/postgres');
  'quorate/engines/quorate': typeof import('quorate/engines/quorate');
  'quorate/engines/redis': typeof import('quorate/engines/redis');
}

/** Imports an entry point from the sources of `checkout`, or of this checkout if it is undefined. */
export function importFrom<Name extends keyof EntryPoints>(
  checkout: string | undefined,
  name: Name,
): Promise<EntryPoints[Name]> {
  if (checkout === undefined) return import(name);
  return import(pathToFileURL(createRequire(join(checkout, 'bench/package.json')).resolve(name)).href);
}
