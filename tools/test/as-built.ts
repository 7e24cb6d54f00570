import { existsSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Plugin } from 'vitest/config';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const COMPILED = /^(?:(packages\/[^/]+)\/src|(tests)(?=\/kernels\/))\/(.*)(?<!\.test|\.fixture)\.ts$/;

/** Resolves the relative imports of a test to the build output of those source files. */
export const asBuilt: Plugin = {
  name: 'as-built',
  enforce: 'pre',
  resolveId(source: string, importer: string | undefined): string | undefined {
    if (importer === undefined || !source.startsWith('.')) return undefined;
    const found = COMPILED.exec(relative(ROOT, resolve(dirname(importer), source)).replaceAll('\\', '/'));
    if (found === null) return undefined;
    const built = join(ROOT, found[1] ?? found[2]!, 'dist', `${found[3]}.js`);
    return existsSync(built) ? built.replaceAll('\\', '/') : undefined;
  },
};
