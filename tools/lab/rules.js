/**
 * An esbuild plugin that lets the lab's worker disable Raft safety rules. It applies each rule's mutant behind a
 * runtime switch.
 */
import { readFile } from 'node:fs/promises';
import { sep } from 'node:path';

const { mutants } = await import(new URL('../../packages/scenarios/dist/mutants/index.js', import.meta.url).href);
const { RULE_NAMES, SWITCH } = await import(
  new URL('../../packages/lab/dist/link/raft-rules.js', import.meta.url).href
);

/** @typedef {import('../../packages/scenarios/src/mutants/mutant.ts').Mutant} Mutant */

/** @type {readonly Mutant[]} */
const SWITCHED = mutants.filter((/** @type {Mutant} */ { name }) => RULE_NAMES.includes(name));

/** @returns {import('esbuild').Plugin} */
export function rulesWithSwitches() {
  return {
    name: 'rules with switches',
    setup({ onLoad, onEnd }) {
      /** @type {Set<string>} */
      const found = new Set();
      onLoad({ filter: /\.js$/ }, async ({ path }) => {
        const here = SWITCHED.filter(({ file }) => path.split(sep).join('/').endsWith(`packages/${file}`));
        if (here.length === 0) return undefined;
        let contents = await readFile(path, 'utf8');
        for (const mutant of here) {
          const parts = contents.split(mutant.find);
          if (parts.length === 2) found.add(mutant.name);
          contents = parts.join(withSwitch(mutant));
        }
        return { contents, loader: 'js' };
      });
      onEnd(() => {
        const missing = RULE_NAMES.filter((/** @type {string} */ name) => !found.has(name));
        return {
          errors: missing.map((/** @type {string} */ name) => ({
            text: `the mutant ${name} must match its file exactly once`,
          })),
        };
      });
    },
  };
}

/**
 * Returns code that chooses between the original and the mutant at run time. After any shared leading lines, both must
 * be complete statements.
 *
 * @param {Mutant} mutant
 */
function withSwitch({ name, find, replace }) {
  const [kept, broken] = [find.split('\n'), replace.split('\n')];
  const shared = kept.findIndex((line, at) => line !== broken[at]);
  return [
    ...kept.slice(0, shared),
    `if (globalThis.${SWITCH} === ${JSON.stringify(name)}) {`,
    ...broken.slice(shared),
    '} else {',
    ...kept.slice(shared),
    '}',
  ].join('\n');
}
