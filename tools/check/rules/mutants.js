import { acceptedFile, acceptedProblems } from '../../test/mutation/accepted.js';
import { familiesOf, mutantsOfFamily } from '../../test/mutation/family.js';

/** @import { Rule } from '../types.ts' */

/**
 * Every accepted mutant must still exist and have a reason. `npm run mutation` checks whether it still survives.
 *
 * @type {Rule}
 */
export const mutants = {
  name: 'mutants',
  check(repo) {
    const families = familiesOf(repo).map((family) => ({ ...family, accepted: acceptedFile(family.name) }));
    const strange = repo.paths.filter(
      (path) => path.startsWith('tools/test/mutation/accepted/') && !families.some(({ accepted }) => accepted === path),
    );
    return [
      ...families
        .filter(({ accepted }) => repo.has(accepted))
        .flatMap((family) =>
          acceptedProblems(repo, family.name, mutantsOfFamily(repo, family)).map((message) => ({
            path: family.accepted,
            line: 0,
            message,
          })),
        ),
      ...strange.map((path) => ({ path, line: 0, message: 'there is no family of this name; remove it' })),
    ];
  },
};
