import { posix } from 'node:path';
import { isPackageCode, PRODUCTION_FOLDERS, PUBLISHED_WITH } from '../../check/layout.js';
import { namesOf } from './names.js';

/** @import { Repo } from '../../check/types.ts' */
/** @import { ImportRef, Names } from './names.js' */

/**
 * Returns a function that finds the files using any of the given pattern exports (`family/name`), grouped by production
 * component. It lists files that import an export directly. If a component has none, it lists those that use the export
 * through another pattern.
 *
 * @param {Repo} repo
 * @returns {(names: readonly string[]) => Map<string, readonly string[]>}
 */
export function usersOf(repo) {
  const patterns = new Patterns(repo);
  const publicExports = patterns.publicExports();
  const parts = Object.entries(PRODUCTION_FOLDERS);
  const files = repo.paths.filter(isPackageCode).flatMap((path) => {
    const part = parts.find(([folder]) => path.startsWith(folder))?.[1];
    const named = part === undefined ? [] : patterns.namedBy(path);
    return part === undefined || named.length === 0
      ? []
      : [{ path, part, named: new Set(named), needed: patterns.neededFor(named) }];
  });
  return (names) => {
    const declarations = names.flatMap((name) => publicExports.get(name) ?? []);
    const pathsOf = (/** @type {string} */ part, /** @type {'named' | 'needed'} */ how) =>
      files
        .filter((file) => file.part === part && declarations.some((declaration) => file[how].has(declaration)))
        .map(({ path }) => path);
    const used = [...new Set(parts.map(([, part]) => part))].map((part) => {
      const direct = pathsOf(part, 'named');
      return /** @type {const} */ ([part, direct.length > 0 ? direct : pathsOf(part, 'needed')]);
    });
    return new Map(used.filter(([, paths]) => paths.length > 0));
  };
}

/**
 * Returns a function that finds the doc comment of a pattern export (`family/name`), or '' if it has none.
 *
 * @param {Repo} repo
 * @returns {(name: string) => string}
 */
export function commentsOf(repo) {
  const publicExports = new Patterns(repo).publicExports();
  return (name) => {
    const [path, declared] = publicExports.get(name)?.split('#') ?? [];
    if (path === undefined) return '';
    const documented = new RegExp(`/\\*\\*((?:(?!\\*/).)*)\\*/\\nexport \\w+ ${declared}\\b`, 'gs');
    return [...repo.text(path).matchAll(documented)].map((match) => match[1]).join('');
  };
}

/** The dependency graph of the declarations in the patterns package. Each is identified as `path#name`. */
class Patterns {
  /** @type {Map<string, Names>} */
  #names = new Map();
  #repo;

  /** @param {Repo} repo */
  constructor(repo) {
    this.#repo = repo;
  }

  /** Maps each `family/name` export to its declaration. @returns {Map<string, string>} */
  publicExports() {
    /** @type {Map<string, string>} */
    const publicExports = new Map();
    for (const path of this.#repo.paths) {
      const folder = /^packages\/patterns\/src\/(.+)\/index\.ts$/.exec(path)?.[1];
      if (folder === undefined) continue;
      const family = PUBLISHED_WITH[folder] ?? folder;
      for (const name of this.#namesIn(path).exports.keys())
        for (const declaration of this.#declared(path, name)) publicExports.set(`${family}/${name}`, declaration);
    }
    return publicExports;
  }

  /**
   * Returns the pattern declarations that a file imports. Re-exports do not count.
   *
   * @param {string} path
   * @returns {string[]}
   */
  namedBy(path) {
    return [...this.#namesIn(path).imports.values()]
      .flatMap((what) => this.#follow(path, what))
      .filter((declaration) => declaration.startsWith(PATTERNS));
  }

  /**
   * Returns the given declarations and their transitive dependencies.
   *
   * @param {readonly string[]} declarations
   * @returns {Set<string>}
   */
  neededFor(declarations) {
    /** @type {Set<string>} */
    const needed = new Set();
    const open = [...declarations];
    for (let declaration = open.pop(); declaration !== undefined; declaration = open.pop()) {
      if (needed.has(declaration)) continue;
      needed.add(declaration);
      open.push(...this.#next(declaration));
    }
    return needed;
  }

  /**
   * Returns the direct dependencies of a declaration and of its module's top-level statements.
   *
   * @param {string} declaration
   */
  #next(declaration) {
    const [path, name] = /** @type {[string, string]} */ (declaration.split('#'));
    const { imports, needs } = this.#namesIn(path);
    return [...(needs.get(name) ?? []), ...(needs.get('') ?? [])].flatMap((each) =>
      imports.has(each) || needs.has(each) ? this.#follow(path, imports.get(each) ?? each) : [],
    );
  }

  /** @param {string} path @param {ImportRef | string} what @returns {string[]} */
  #follow(path, what) {
    if (typeof what === 'string') return [`${path}#${what}`];
    const target = this.#targetOf(path, what.specifier);
    if (target === undefined) return [];
    const names = what.imported === '*' ? [...this.#namesIn(target).exports.keys()] : [what.imported];
    return names.flatMap((name) => this.#declared(target, name));
  }

  /** Resolves a specifier, if it names a module of the patterns. @param {string} path @param {string} specifier */
  #targetOf(path, specifier) {
    const family = /^@quorate\/patterns\/(.+)$/.exec(specifier)?.[1];
    const target = family === undefined ? posix.join(posix.dirname(path), specifier) : `${PATTERNS}${family}/index.ts`;
    return target.startsWith(PATTERNS) && this.#repo.has(target) ? target : undefined;
  }

  /** @param {string} path @param {string} name */
  #declared(path, name) {
    const { imports, exports } = this.#namesIn(path);
    const what = exports.get(name);
    if (what === undefined) return [];
    return this.#follow(path, typeof what === 'string' ? (imports.get(what) ?? what) : what);
  }

  /** @param {string} path @returns {Names} */
  #namesIn(path) {
    let names = this.#names.get(path);
    if (names === undefined) {
      names = namesOf(this.#repo.module(path));
      const exports = new Map(names.exports);
      for (const specifier of names.reexported) {
        const target = this.#targetOf(path, specifier);
        if (target === undefined) continue;
        for (const imported of this.#namesIn(target).exports.keys()) exports.set(imported, { specifier, imported });
      }
      names = { ...names, exports };
      this.#names.set(path, names);
    }
    return names;
  }
}

const PATTERNS = 'packages/patterns/src/';
