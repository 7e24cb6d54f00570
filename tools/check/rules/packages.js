import { isDeepStrictEqual } from 'node:util';
import { MAY_IMPORT, packageOf, WITHOUT_DEPENDENCIES } from '../layout.js';
import { missingIn } from '../lockfile.js';

/** @import { Lockfile } from '../lockfile.js' */
/** @import { Json, Problem, Repo, Rule } from '../types.ts' */

/** Packages depend on what the design lets them, and all have one version. @type {Rule} */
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
    const whole = wrongWhole(repo).map((message) => ({ path: 'package.json', line: 0, message }));
    return [...problems, ...whole, ...missingNames(repo), ...wrongTarballs(repo), ...wrongLockfile(repo)];
  },
};

/**
 * The repository is the package `quorate` with the others bundled, so that one address installs everything.
 *
 * @param {Repo} repo
 */
function wrongWhole(repo) {
  const inner = repo.json('packages/quorate/package.json');
  if (inner === undefined) return [];
  const root = repo.json('package.json') ?? {};
  const expected = {
    version: inner['version'],
    exports: Object.fromEntries(
      Object.entries(inner['exports'] ?? {}).map(([name, entry]) => [name, withJoined(name, fromRoot(entry))]),
    ),
    types: inner['types'] && pathFromRoot(inner['types']),
    typesVersions: inner['typesVersions'] && typesFromRoot(inner['typesVersions']),
    bin: fromRoot(inner['bin'] ?? {}),
    dependencies: inner['dependencies'],
    bundleDependencies: Object.keys(inner['dependencies'] ?? {}),
  };
  return Object.entries(expected).flatMap(([key, value]) =>
    isDeepStrictEqual(root[key], value)
      ? []
      : [`"${key}" is not that of packages/quorate, seen from here: ${JSON.stringify(value)}`],
  );
}

/** @typedef {{ readonly [condition: string]: string | Entry }} Entry */

/** @param {string} path */
const pathFromRoot = (path) => path.replace(/^\.\/(?=bin|dist)/, './packages/quorate/');

/** @param {Entry} entry @returns {Entry} */
const fromRoot = (entry) =>
  Object.fromEntries(
    Object.entries(entry)
      .filter(([condition]) => condition !== 'quorate:source')
      .map(([condition, path]) => [condition, typeof path === 'string' ? pathFromRoot(path) : fromRoot(path)]),
  );

/** @param {Json} versions */
const typesFromRoot = (versions) => ({ '*': { '*': versions['*']['*'].map(pathFromRoot) } });

/**
 * Node.js loads the joined files (tools/join-files.js). Bundlers that build for it know `module`, and leave out more of the separate ones.
 *
 * @param {string} name
 * @param {Entry} entry
 * @returns {Entry}
 */
const withJoined = (name, { types = '', node, default: separate = '' }) => ({
  types,
  node: {
    module: (typeof node === 'object' ? node['module'] : undefined) ?? separate,
    default: `./dist/${name === '.' ? 'index' : name.slice('./'.length)}.js`,
  },
  default: separate,
});

/** Every subpath of the other packages can be had from `quorate` too: theirs are not found by whoever installs that. @param {Repo} repo @returns {Problem[]} */
function missingNames(repo) {
  if (!repo.hasPath('packages/quorate/src')) return [];
  const offered = repo.paths.flatMap((path) => {
    const [, name, subpath] = /^packages\/([^/]+)\/src\/(.+\/)?index\.ts$/.exec(path) ?? [];
    return name === undefined || name === 'quorate' ? [] : [`${name}/${subpath ?? ''}`.slice(0, -1)];
  });
  return offered.flatMap((name) => {
    const path = `packages/quorate/src/by-name/${name}.ts`;
    return repo.has(path) ? [] : [{ path, line: 0, message: `missing: export * from '@quorate/${name}';` }];
  });
}

/** What `npm pack` leaves out of each package. */
const NOT_PACKED = ['!**/*.test.ts', '!**/*.fixture.ts', '!**/testdata'];

/** Whoever gets a copy of a package gets the license, a page about it, and no tests. @param {Repo} repo @returns {Problem[]} */
function wrongTarballs(repo) {
  if (!repo.has('LICENSE')) return [];
  const folders = repo.paths.flatMap((path) => /^packages\/[^/]+\/(?=package\.json$)/.exec(path) ?? []);
  return folders.flatMap((folder) => {
    const { keywords = [], files = [], engines } = repo.json(`${folder}package.json`) ?? {};
    const license = `${folder}LICENSE`;
    const manifest = `${folder}package.json`;
    /** @type {readonly [path: string, isRight: boolean, message: string][]} */
    const facts = [
      [license, repo.has(license) && repo.text(license) === repo.text('LICENSE'), 'missing, or not that of the root'],
      [`${folder}README.md`, repo.has(`${folder}README.md`), 'missing: what the package is for, and how to begin'],
      [manifest, keywords.length > 0, 'has no keywords by which it could be found'],
      [manifest, engines?.node !== undefined, 'does not say which Node.js it needs'],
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
    const neighbour = /^(?:@quorate\/(.+)|(quorate))$/.exec(dependency);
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
