import { isDeepStrictEqual } from 'node:util';
import { MAY_IMPORT, packageOf, WITHOUT_DEPENDENCIES } from '../layout.js';
import { missingIn } from '../lockfile.js';

/** @import { Lockfile } from '../lockfile.js' */
/** @import { Json, Problem, Repo, Rule } from '../types.ts' */

const WORKSPACE = /^(?:@quorate\/(.+)|(quorate))$/;

/** Checks the manifests: permitted dependencies, one version for all, and what each tarball needs. @type {Rule} */
export const packages = {
  name: 'packages',
  check(repo) {
    const paths = repo.paths.filter((path) => /^packages\/[^/]+\/package\.json$/.test(path));
    const version = paths.map((path) => repo.json(path)?.['version'])[0];
    const problems = paths.flatMap((path) => {
      const messages = wrongPackage(
        /** @type {string} */ (packageOf(path)),
        /** @type {Json} */ (repo.json(path)),
        version,
      );
      return messages.map((message) => ({ path, line: 0, message }));
    });
    const root = wrongRoot(repo, paths).map((message) => ({ path: 'package.json', line: 0, message }));
    return [...problems, ...root, ...wrongTarballs(repo), ...wrongLockfile(repo)];
  },
};

/**
 * The root manifest describes the published package, in which all workspace packages are bundled. It must therefore
 * depend on their third-party libraries, and on nothing else.
 *
 * @param {Repo} repo
 * @param {readonly string[]} manifests The paths of the workspace packages' manifests.
 */
function wrongRoot(repo, manifests) {
  const inner = repo.json('packages/quorate/package.json');
  if (inner === undefined) return [];
  const root = repo.json('package.json') ?? {};
  const libraries = manifests
    .flatMap((path) => Object.entries(repo.json(path)?.['dependencies'] ?? {}))
    .filter(([name]) => !WORKSPACE.test(name));
  const { version, description, keywords, engines } = inner;
  const expected = { version, description, keywords, engines, dependencies: Object.fromEntries(libraries) };
  return Object.entries(expected).flatMap(([key, value]) =>
    isDeepStrictEqual(root[key], value) ? [] : [`"${key}" must match the workspace packages: ${JSON.stringify(value)}`],
  );
}

/** Patterns that `files` must contain in each workspace package. */
const NOT_PACKED = ['!**/*.test.ts', '!**/*.fixture.ts', '!**/testdata'];

/**
 * A package that is published separately has a license and a README, and no tests.
 * @param {Repo} repo
 * @returns {Problem[]}
 */
function wrongTarballs(repo) {
  if (!repo.has('LICENSE')) return [];
  const folders = repo.paths.flatMap((path) => /^packages\/[^/]+\/(?=package\.json$)/.exec(path) ?? []);
  return folders.flatMap((folder) => {
    const { keywords = [], files = [], engines } = repo.json(`${folder}package.json`) ?? {};
    const license = `${folder}LICENSE`;
    const manifest = `${folder}package.json`;
    /** @type {readonly [path: string, isRight: boolean, message: string][]} */
    const facts = [
      [license, repo.has(license) && repo.text(license) === repo.text('LICENSE'), 'must be a copy of the root LICENSE'],
      [`${folder}README.md`, repo.has(`${folder}README.md`), 'missing: describe the package and how to use it'],
      [manifest, keywords.length > 0, 'has no "keywords"'],
      [manifest, engines?.node !== undefined, 'has no "engines.node"'],
      [manifest, NOT_PACKED.every((each) => files.includes(each)), `"files" lacks ${NOT_PACKED.join(', ')}`],
    ];
    return facts.flatMap(([path, isRight, message]) => (isRight ? [] : [{ path, line: 0, message }]));
  });
}

/** @param {Repo} repo @returns {Problem[]} */
function wrongLockfile(repo) {
  const missing = missingIn(/** @type {Lockfile} */ (repo.json('package-lock.json') ?? { packages: {} }));
  if (missing.length === 0) return [];
  const message = `lacks ${missing.length} optional platform packages, first ${missing[0]?.path}: npm ci will refuse it; run node tools/check/complete-lockfile.js`;
  return [{ path: 'package-lock.json', line: 0, message }];
}

/**
 * @param {string} name
 * @param {Json} json
 * @param {string} version
 */
function wrongPackage(name, json, version) {
  const messages = [];
  const allowed = MAY_IMPORT[name];
  if (allowed === undefined) return [`package ${name} is not in the table of tools/check/layout.js; add it`];
  if (json['version'] !== version)
    messages.push(`version ${json['version']}; all packages have one version, ${version}`);
  for (const [dependency, range] of Object.entries(json['dependencies'] ?? {})) {
    const neighbour = WORKSPACE.exec(dependency);
    if (neighbour !== null) {
      const other = /** @type {string} */ (neighbour[1] ?? neighbour[2]);
      if (!allowed.code.includes(other)) messages.push(`depends on ${dependency}, which ${name} may not import`);
      if (range !== version) messages.push(`depends on ${dependency} ${range}; expected exactly ${version}`);
    } else if (WITHOUT_DEPENDENCIES.includes(name)) {
      messages.push(`depends on ${dependency}; ${WITHOUT_DEPENDENCIES.join(', ')} have no dependencies`);
    }
  }
  return messages;
}
