import { isPackageCode } from '../../check/layout.js';
import { mutantsOf } from './mutants.js';

/** @import { Repo } from '../../check/types.ts' */
/** @import { Mutant } from './types.ts' */

/**
 * @typedef {{ readonly name: string, readonly sources: readonly string[], readonly tests: readonly string[] }} Family
 */

const PATTERNS = 'packages/patterns/src/';

/**
 * Lists the pattern families, which are the folders with an `index.ts`. A family's files exclude nested families.
 *
 * @param {Repo} repo
 * @returns {Family[]}
 */
export function familiesOf(repo) {
  const names = repo.paths.flatMap((path) => /^packages\/patterns\/src\/(.+)\/index\.ts$/.exec(path)?.[1] ?? []);
  return names.map((name) => {
    const inner = names.filter((other) => other.startsWith(`${name}/`));
    const paths = repo.paths.filter(
      (path) =>
        path.startsWith(`${PATTERNS}${name}/`) && !inner.some((other) => path.startsWith(`${PATTERNS}${other}/`)),
    );
    const sources = paths.filter((path) => isPackageCode(path) && !path.endsWith('/index.ts'));
    return {
      name,
      sources,
      tests: paths.filter((path) => path.endsWith('.test.ts') && !/\.(long|soak)\.test\.ts$/.test(path)),
    };
  });
}

/**
 * Lists a family's mutants. A mutant's ID is its index in this list.
 *
 * @param {Repo} repo
 * @param {Family} family
 * @returns {Mutant[]}
 */
export const mutantsOfFamily = (repo, { sources }) => sources.flatMap((path) => mutantsOf(path, repo.text(path)));
