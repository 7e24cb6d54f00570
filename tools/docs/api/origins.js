/** Follows names through imports and re-exports to their declarations. */
import { realpathSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, posix, relative, sep } from 'node:path';
import { readDeclarations } from './declarations.js';

/** @import { Repo } from '../../check/types.ts' */
/** @import { Declarations, Origin } from './declarations.js' */

/** @typedef {{ readonly path: string, readonly name: string }} Location A declaration's file and its name there. */

/** @typedef {(specifier: string) => string} PackageResolver Maps `@quorate/x/y` to its path in the repository. */

/** @param {Location} place */
export const keyOf = ({ path, name }) => `${path}#${name}`;

/**
 * Resolves specifiers as Node.js does, through the `exports` of the workspace packages.
 *
 * @param {Repo} repo
 * @returns {PackageResolver}
 */
export function workspaceResolver(repo) {
  const root = realpathSync(repo.root);
  const require = createRequire(join(root, 'package.json'));
  return (specifier) => relative(root, require.resolve(specifier)).replaceAll(sep, '/');
}

/** The modules of a repository. Each is parsed once, on first use. */
export class Modules {
  #repo;
  #resolvePackage;
  /** @type {Map<string, Declarations>} */
  #declarations = new Map();
  /** @type {Map<string, Map<string, Origin | string>>} */
  #exports = new Map();

  /** @param {Repo} repo @param {PackageResolver} resolvePackage */
  constructor(repo, resolvePackage) {
    this.#repo = repo;
    this.#resolvePackage = resolvePackage;
  }

  /** @param {string} path */
  declarationsOf(path) {
    return this.#declarations.getOrInsertComputed(path, () => readDeclarations(path, this.#repo.text(path)));
  }

  /**
   * Returns the exports of a module, including those that come through `export *`.
   *
   * @param {string} path
   * @returns {ReadonlyMap<string, Origin | string>}
   */
  exportsOf(path) {
    return this.#exports.getOrInsertComputed(path, () => {
      const { exported, exportsAllOf } = this.declarationsOf(path);
      /** @type {Map<string, Origin | string>} */
      const all = new Map(exported);
      for (const from of exportsAllOf) {
        const target = this.#pathOf(path, from);
        if (target === undefined) throw new Error(`${path} re-exports ${from}, which is outside the repository`);
        for (const name of this.exportsOf(target).keys()) all.getOrInsert(name, { from, name });
      }
      return all;
    });
  }

  /**
   * Follows an export to its declaration. Returns undefined if that is outside the repository.
   *
   * @param {string} path
   * @param {string} name
   * @returns {Location | undefined}
   */
  locateExport(path, name) {
    const origin = this.exportsOf(path).get(name);
    if (origin === undefined) throw new Error(`${path} exports no ${name}`);
    return typeof origin === 'string' ? this.locateUse(path, origin) : this.#follow(path, origin);
  }

  /**
   * Follows a name that a module uses to its declaration. Returns undefined for globals, type parameters and names
   * from outside the repository.
   *
   * @param {string} path
   * @param {string} name
   * @returns {Location | undefined}
   */
  locateUse(path, name) {
    const [first = '', member = ''] = name.split('.');
    const { declared, imported } = this.declarationsOf(path);
    if (declared.has(first)) return { path, name: first };
    const origin = imported.get(first);
    if (origin === undefined) return undefined;
    return this.#follow(path, origin.name === '*' ? { from: origin.from, name: member } : origin);
  }

  /** @param {string} path @param {Origin} origin */
  #follow(path, { from, name }) {
    const target = this.#pathOf(path, from);
    return target === undefined ? undefined : this.locateExport(target, name);
  }

  /** @param {string} importer @param {string} specifier */
  #pathOf(importer, specifier) {
    if (specifier.startsWith('.')) return posix.join(posix.dirname(importer), specifier);
    return specifier.startsWith('@quorate/') ? this.#resolvePackage(specifier) : undefined;
  }
}
