/**
 * An esbuild plugin that lets the lab's worker disable Raft safety rules. It applies each rule's mutant behind a
 * runtime switch.
 */
import { RULE_NAMES, SWITCH } from '../../packages/lab/src/link/raft-rules.ts';
import { mutants } from '../../packages/scenarios/src/mutants/mutants.ts';
import { partsOf } from '../../packages/scenarios/src/mutants/mutation.ts';
import { mutated } from './mutations.js';

/** @import { Mutation } from '../../packages/scenarios/src/mutants/mutation.ts' */

/** @returns {import('esbuild').Plugin} */
export function rulesWithSwitches() {
  return mutated(
    RULE_NAMES.flatMap((rule) => {
      const mutant = mutants.find(({ name }) => name === rule);
      if (mutant === undefined) throw new Error(`no mutant is named after the rule ${rule}`);
      return partsOf(mutant).map((part) => ({ ...part, replace: withSwitch(part) }));
    }),
  );
}

/**
 * Returns code that chooses between the original and the mutant at run time. After any shared leading lines, both must
 * be complete statements.
 *
 * @param {Mutation} mutation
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
