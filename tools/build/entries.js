import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The root of the repository, which is also the root of the `quorate` package. */
export const ROOT = fileURLToPath(new URL('../..', import.meta.url));
/** The only directory that the build writes. */
export const DIST = join(ROOT, 'dist');
/** The static files of the web pages. */
export const SITES = { lab: join(DIST, 'lab'), dashboard: join(DIST, 'dashboard') };

/**
 * Returns every subpath of the package, such as `patterns/time`, with its module. The module's path is
 * relative to `packages/quorate/src` and has no extension.
 *
 * @returns {Record<string, string>}
 */
export function subpaths() {
  const names = readdirSync(join(ROOT, 'packages/quorate/src/by-name'), { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts'))
    .map((path) => path.slice(0, -'.ts'.length).replaceAll('\\', '/'))
    .sort();
  return Object.fromEntries(names.map((name) => [name, `by-name/${name}`]));
}

/**
 * Returns a subpath's entry in the `exports` of package.json. TypeScript finds the declarations beside each file.
 *
 * @param {string} subpath
 */
export function exportOf(subpath) {
  const file = `./dist/subpaths/${subpath}`;
  return { module: `${file}.js`, 'module-sync': `${file}.js`, import: `${file}.js`, default: `${file}.cjs` };
}
