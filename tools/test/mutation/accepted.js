import { keyOf } from './results.js';

/** @import { Repo } from '../../check/types.ts' */
/** @import { Mutant } from './types.ts' */

/**
 * A mutant that is allowed to survive, with the reason. Most are equivalent to the original program.
 *
 * @typedef {object} Accepted
 * @property {string} file
 * @property {string} function
 * @property {string} original
 * @property {string} mutated
 * @property {number} [nth]
 * @property {string} reason
 */

const REASON_LENGTH_MIN = 20;

/** @param {string} family */
export const acceptedFile = (family) => `tools/test/mutation/accepted/${family.replaceAll('/', '-')}.json`;

/**
 * Returns a family's accepted mutants by key. Returns undefined if the family has no such file, in which case its
 * survivors are reported but do not fail the run.
 *
 * @param {Repo} repo
 * @param {string} family
 * @returns {Map<string, Accepted> | undefined}
 */
export function acceptedOf(repo, family) {
  const list = /** @type {readonly Accepted[] | undefined} */ (
    /** @type {unknown} */ (repo.json(acceptedFile(family)))
  );
  if (list === undefined) return undefined;
  const folder = `packages/patterns/src/${family}/`;
  return new Map(list.map((each) => [keyOf({ nth: 1, ...each, path: folder + each.file }), each]));
}

/**
 * Validates a family's accepted mutants without running tests. Reports entries that are stale, duplicated or lack a
 * reason.
 *
 * @param {Repo} repo
 * @param {string} family
 * @param {readonly Mutant[]} mutants
 * @returns {string[]}
 */
export function acceptedProblems(repo, family, mutants) {
  const accepted = acceptedOf(repo, family);
  if (accepted === undefined) return [];
  const known = new Set(mutants.map(keyOf));
  const wrong = [...accepted].flatMap(([key, { file, function: name, original, mutated, reason }]) => {
    const what = `${file}, ${name || 'top level'}: ${original} → ${mutated}`;
    if (!known.has(key)) return [`${what}: this mutant no longer exists; update or remove the entry`];
    return typeof reason === 'string' && reason.length >= REASON_LENGTH_MIN
      ? []
      : [`${what}: add a reason of at least ${REASON_LENGTH_MIN} characters`];
  });
  const count = /** @type {any} */ (repo.json(acceptedFile(family))).length;
  return count === accepted.size ? wrong : [...wrong, `duplicate entries: ${count - accepted.size}; remove them`];
}
