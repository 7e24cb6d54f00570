import { builtinModules } from 'node:module';
import { posix } from 'node:path';
import { IN_ONE_FILE, isPure, isSource, isTest, MAY_IMPORT, packageOf, WITHOUT_DEPENDENCIES } from '../layout.js';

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
  if (other !== own && (other !== undefined || own !== undefined) && !isTool(path)) {
    return `imports ${target} by a relative path; import other packages by name`;
  }
  if (isType && specifier.endsWith('.d.ts')) return undefined;
  return repo.has(target) ? undefined : `imports ${specifier}, which does not exist; include the file extension`;
}

/** Tools may import any file of a package. @param {string} path */
const isTool = (path) => path.startsWith('tools/');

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
  return path.startsWith('examples/') && name !== 'quorate'
    ? wrongDependency(repo, path, `@quorate/${name}`)
    : undefined;
}

/**
 * Resolves a subpath to its source file as Node.js does: an exact `exports` entry first, then the longest pattern.
 *
 * @param {Readonly<Record<string, string | { readonly default: string }>>} exported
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
  const target = exported[key];
  return (typeof target === 'string' ? target : target?.default)
    ?.replace('*', name.slice(key.length - 1))
    .slice('./'.length);
}

/**
 * Published code may use only the dependencies of the root manifest. Tests, tools and benchmarks may use its
 * development dependencies and their own. An example may use only `quorate` and what its own package.json declares.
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
  const own = packageOf(path);
  if (own !== undefined && name in (repo.json(`packages/${own}/package.json`)?.['imports'] ?? {})) return undefined;
  // The tests of the etcd gateway use the client of the benchmarks. Others use the seeds and data of the tools.
  if (isTest(path) && ['@quorate-private/bench', '@quorate-private/tools'].includes(name)) return undefined;
  const isBundled = Object.keys(IN_ONE_FILE).some((folder) => path.startsWith(folder));
  const isPublished = own !== undefined && !isTest(path) && !isBundled;
  if (isPublished && WITHOUT_DEPENDENCIES.includes(own))
    return `imports ${name}, but ${WITHOUT_DEPENDENCIES.join(', ')} have no dependencies`;
  const manifest = own === undefined && path.includes('/') ? `${path.split('/')[0]}/package.json` : 'package.json';
  const json = repo.json(manifest);
  const declared = [
    json?.['dependencies'],
    json?.['peerDependencies'],
    ...(isPublished ? [] : [json?.['devDependencies'], repo.json('package.json')?.['devDependencies']]),
  ];
  return declared.some((names) => names !== undefined && name in names)
    ? undefined
    : `imports ${name}, which ${manifest} does not declare`;
}
