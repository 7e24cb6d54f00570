/** An esbuild plugin that injects deliberate bugs into a bundle. */
import { readFile } from 'node:fs/promises';
import { sep } from 'node:path';
import { applyMutation } from '../../packages/scenarios/src/mutants/mutation.ts';

/** @import { Mutation } from '../../packages/scenarios/src/mutants/mutation.ts' */

/**
 * The build fails unless every mutation is applied.
 *
 * @param {readonly Mutation[]} mutations
 * @returns {import('esbuild').Plugin}
 */
export function mutated(mutations) {
  return {
    name: 'mutations',
    setup({ onLoad, onEnd }) {
      const pending = new Set(mutations);
      onLoad({ filter: /\.ts$/ }, async ({ path }) => {
        const here = mutations.filter(({ file }) => path.replaceAll(sep, '/').endsWith(`packages/${file}`));
        if (here.length === 0) return undefined;
        for (const mutation of here) pending.delete(mutation);
        return { contents: here.reduce(applyMutation, await readFile(path, 'utf8')), loader: 'ts' };
      });
      onEnd(() => ({
        errors: [...pending].map(({ name, file }) => ({ text: `mutant ${name}: ${file} is not part of the bundle` })),
      }));
    },
  };
}
