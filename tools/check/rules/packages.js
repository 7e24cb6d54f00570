import { MAY_IMPORT, packageOf } from '../layout.js';
import { missingIn } from '../lockfile.js';

/** @import { Lockfile } from '../lockfile.js' */
/** @import { Problem, Repo, Rule } from '../types.ts' */

/** Checks the workspace packages and the lock file. @type {Rule} */
export const packages = {
  name: 'packages',
  check: (repo) => [
    ...repo.paths
      .filter((path) => /^packages\/[^/]+\/package\.json$/.test(path))
      .flatMap((path) => wrongPackage(repo, path).map((message) => ({ path, line: 0, message }))),
    ...wrongLockfile(repo),
  ],
};

/**
 * The manifest of a workspace package only maps import names to its sources. The root manifest has everything else.
 *
 * @param {Repo} repo
 * @param {string} path
 */
function wrongPackage(repo, path) {
  const name = packageOf(path) ?? '';
  const json = repo.json(path) ?? {};
  const misplaced = Object.keys(json).filter((key) => /^version$|dependencies$/i.test(key));
  return [
    ...(name in MAY_IMPORT ? [] : [`package ${name} is not in the table of tools/check/layout.js; add it`]),
    ...(json['private'] === true ? [] : ['must be "private", because only the root package is published']),
    ...misplaced.map((key) => `has "${key}", which belongs in the root's package.json`),
    ...(repo.has(`packages/${name}/README.md`) ? [] : ['has no README.md beside it; describe the package there']),
  ];
}

/** @param {Repo} repo @returns {Problem[]} */
function wrongLockfile(repo) {
  const missing = missingIn(/** @type {Lockfile} */ (repo.json('package-lock.json') ?? { packages: {} }));
  if (missing.length === 0) return [];
  const message = `lacks ${missing.length} optional platform packages, first ${missing[0]?.path}: npm ci will refuse it; run node tools/check/complete-lockfile.js`;
  return [{ path: 'package-lock.json', line: 0, message }];
}
