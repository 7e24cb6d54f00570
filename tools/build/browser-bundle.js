import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { rolldown } from 'rolldown';
import { ROOT } from './entries.js';

/**
 * Bundles a module and everything it imports for a browser. Throws if an import cannot be resolved, which includes all
 * `node:` modules.
 *
 * @param {string} code TypeScript source.
 * @param {{ readonly minify?: boolean, readonly from?: string }} [options] `from` is the directory from which imports
 *   are resolved, by default `tests`.
 * @returns {Promise<{ readonly code: string, readonly exports: readonly string[] }>}
 */
export async function bundle(code, { minify = false, from = join(ROOT, 'tests') } = {}) {
  /** @type {string[]} */
  const warnings = [];
  const entry = `${from}/entry.ts`;
  const build = await rolldown({
    input: entry,
    cwd: from,
    platform: 'browser',
    onLog: (_level, log) => warnings.push(stripVTControlCharacters(log.message)),
    plugins: [
      {
        name: 'entry',
        resolveId: (id) => (id === entry ? id : undefined),
        load: (id) => (id === entry ? { code, moduleType: 'ts' } : undefined),
      },
    ],
  });
  try {
    const { output } = await build.generate({ format: 'esm', minify });
    const [chunk, ...more] = output;
    if (warnings.length > 0) throw new Error(warnings.join('\n'));
    const imported = [...chunk.imports, ...more.map(({ fileName }) => fileName)];
    if (imported.length > 0)
      throw new Error(`Expected a single chunk without imports, but it imports ${imported.join(', ')}`);
    return { code: chunk.code, exports: chunk.exports };
  } catch (error) {
    throw new Error(stripVTControlCharacters(String(error instanceof Error ? error.message : error)));
  } finally {
    await build.close();
  }
}
