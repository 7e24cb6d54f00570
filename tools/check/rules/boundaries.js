import { builtinModules } from 'node:module';
import { posix } from 'node:path';
import { IN_ONE_FILE, isPure, isSource, isTest, MAY_IMPORT, packageOf } from '../layout.js';

/** @import { ModuleRequest, Repo, Rule } from '../types.ts' */

/**
 * An import must stay inside its package, or name an exported subpath of a permitted package.
 *
 * @type {Rule}
 */
export const boundaries = {
  name: 'boundaries',
  check: (repo) =>
    repo.paths.filter(isSource).flatMap((path) =>
      repo.module(path).requests.flatMap((request) => {
        const message = request.specifier.startsWith('.')
          ? wrongRelative(repo, path, request)
          : wrongByName(repo, path, request.specifier);
        return message === undefined ? [] : [{ path, line: request.line, message }];
      }),
    ),
};

/**
 * @param {Repo} repo
 * @param {string} path
 * @param {ModuleRequest} request
 */
function wrongRelative(repo, path, { specifier, isType }) {
  const target = posix.join(posix.dirname(path), specifier);
  const [own, other] = [packageOf(path), packageOf(target)];
  if (other !== own && (other !== undefined || own !== undefined) && !isNeutral(path, target)) {
    return `imports ${target} by a relative path; import other packages by name`;
  }
  if (isType && specifier.endsWith('.d.ts')) return undefined;
  return repo.has(target) || /(^|\/)dist\//.test(target)
    ? undefined
    : `imports ${specifier}, which does not exist; include the file extension`;
}

/** Scripts outside the packages may load a package's build output. @param {string} path @param {string} target */
const isNeutral = (path, target) => packageOf(path) === undefined && /\/(dist|bin)\//.test(target);

/**
 * @param {Repo} repo
 * @param {string} path
 * @param {string} specifier
 */
function wrongByName(repo, path, specifier) {
  if (specifier.startsWith('node:')) {
    return isPure(path) && !isTest(path)
      ? `imports ${specifier}, but this package must run without Node.js; use Env`
      : undefined;
  }
  if (builtinModules.includes(specifier)) return `imports ${specifier}; write node:${specifier}`;
  const target = /^(?:@quorate\/([^/]+)|(quorate))(?:\/(.*))?$/.exec(specifier);
  if (target !== null) return wrongNeighbour(repo, path, /** @type {string} */ (target[1] ?? target[2]), target[3]);
  return wrongDependency(repo, path, specifier);
}

/**
 * @param {Repo} repo
 * @param {string} path
 * @param {string} name
 * @param {string | undefined} subpath
 */
function wrongNeighbour(repo, path, name, subpath) {
  const own = packageOf(path);
  if (own === name) return `imports its own package by name; use a relative path`;
  if (own !== undefined) {
    const allowed = MAY_IMPORT[own];
    if (allowed === undefined) return `package ${own} is not in the table of tools/check/layout.js; add it`;
    if (!allowed.code.includes(name) && !(isTest(path) && allowed.tests.includes(name))) {
      return `${own} may not import ${name} (it may: ${[...allowed.code].join(', ') || 'nothing'})`;
    }
  }
  const exported = repo.json(`packages/${name}/package.json`)?.['exports'];
  if (exported === undefined) return `imports ${name}, but there is no packages/${name}`;
  const file = sourceOf(exported, subpath);
  if (file === undefined || !repo.has(`packages/${name}/${file}`)) {
    const why = file === undefined ? 'its package.json names none' : `there is no packages/${name}/${file}`;
    return `imports ${subpath ?? 'the root'} of ${name}, which that package does not export (${why})`;
  }
  return wrongDependency(repo, path, name === 'quorate' ? name : `@quorate/${name}`);
}

/**
 * Resolves a subpath to its source file as Node.js does: an exact `exports` entry first, then the longest pattern.
 *
 * @param {Readonly<Record<string, { readonly 'quorate:source'?: string }>>} exported
 * @param {string | undefined} subpath
 * @returns {string | undefined}
 */
function sourceOf(exported, subpath) {
  const name = subpath === undefined ? '.' : `./${subpath}`;
  const keys = Object.keys(exported).filter(
    (key) => key === name || (key.endsWith('*') && name.startsWith(key.slice(0, -1))),
  );
  const key = keys.includes(name) ? name : keys.sort((a, b) => b.length - a.length)[0];
  if (key === undefined) return undefined;
  return exported[key]?.['quorate:source']?.replace('*', name.slice(key.length - 1)).slice('./'.length);
}

/**
 * A dependency must be declared where it is used. Tests, tools and benchmarks may also use their own or the root's
 * development dependencies. An example may use only `quorate` and what its own package.json declares.
 *
 * @param {Repo} repo
 * @param {string} path
 * @param {string} specifier
 */
function wrongDependency(repo, path, specifier) {
  const name = /** @type {RegExpExecArray} */ (/^(?:@[^/]+\/)?[^/]+/.exec(specifier))[0];
  if (path.startsWith('examples/')) {
    const named = repo.json(`${path.slice(0, path.lastIndexOf('/'))}/package.json`)?.['dependencies'] ?? {};
    return name === 'quorate' || name in named
      ? undefined
      : `imports ${name}: an example must run with nothing installed but quorate and what its package.json names`;
  }
  const folder =
    packageOf(path) === undefined ? (path.includes('/') ? path.split('/')[0] : '') : `packages/${packageOf(path)}`;
  const own = repo.json(folder === '' ? 'package.json' : `${folder}/package.json`);
  const root = repo.json('package.json');
  const isBrought = Object.keys(IN_ONE_FILE).some((folder) => path.startsWith(folder));
  const isPublished = packageOf(path) !== undefined && !isTest(path) && !isBrought;
  const declared = [
    own?.['dependencies'],
    own?.['peerDependencies'],
    own?.['optionalDependencies'],
    own?.['imports'],
    ...(isPublished ? [] : [own?.['devDependencies'], root?.['devDependencies']]),
  ];
  if (declared.some((names) => names !== undefined && name in names)) return undefined;
  if (!isPublished && specifier.startsWith('@quorate/') && packageOf(path) !== undefined) return undefined;
  return `imports ${name}, which ${folder === '' ? '' : `${folder}/`}package.json does not declare`;
}
