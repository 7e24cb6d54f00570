import { posix } from 'node:path';
import { isPackageCode, PRODUCTION_FOLDERS } from '../../check/layout.js';
import { namesOf } from './names.js';

/** @import { Repo } from '../../check/types.ts' */
/** @import { Foreign, Names } from './names.js' */

/**
 * Answers which files of each part of what runs use one of some exports of the patterns, each given as `family/name`. What a used kernel needs itself is used, too,
 * but where a part has files that name an export themselves, only those are given.
 *
 * @param {Repo} repo
 * @returns {(names: readonly string[]) => Map<string, readonly string[]>}
 */
export function usersOf(repo) {
  const patterns = new Patterns(repo);
  const offered = patterns.offered();
  const parts = Object.entries(PRODUCTION_FOLDERS);
  const files = repo.paths.filter(isPackageCode).flatMap((path) => {
    const part = parts.find(([folder]) => path.startsWith(folder))?.[1];
    const named = part === undefined ? [] : patterns.namedBy(path);
    return part === undefined || named.length === 0
      ? []
      : [{ path, part, named: new Set(named), needed: patterns.neededFor(named) }];
  });
  return (names) => {
    const places = names.flatMap((name) => offered.get(name) ?? []);
    const pathsOf = (/** @type {string} */ part, /** @type {'named' | 'needed'} */ how) =>
      files
        .filter((file) => file.part === part && places.some((place) => file[how].has(place)))
        .map(({ path }) => path);
    const used = [...new Set(parts.map(([, part]) => part))].map((part) => {
      const direct = pathsOf(part, 'named');
      return /** @type {const} */ ([part, direct.length > 0 ? direct : pathsOf(part, 'needed')]);
    });
    return new Map(used.filter(([, paths]) => paths.length > 0));
  };
}

/** The declarations of the patterns, each as `path#name`, and what they need of each other. */
class Patterns {
  /** @type {Map<string, Names>} */
  #names = new Map();
  #repo;

  /** @param {Repo} repo */
  constructor(repo) {
    this.#repo = repo;
  }

  /** Where each export of a family is declared. @returns {Map<string, string>} */
  offered() {
    /** @type {Map<string, string>} */
    const offered = new Map();
    for (const path of this.#repo.paths) {
      const family = /^packages\/patterns\/src\/(.+)\/index\.ts$/.exec(path)?.[1];
      if (family === undefined) continue;
      for (const name of this.#namesIn(path).exports.keys())
        for (const place of this.#declared(path, name)) offered.set(`${family}/${name}`, place);
    }
    return offered;
  }

  /** The declarations that a file imports. What it only passes on, it does not use. @param {string} path @returns {string[]} */
  namedBy(path) {
    return [...this.#namesIn(path).imports.values()]
      .flatMap((what) => this.#follow(path, what))
      .filter((place) => place.startsWith(PATTERNS));
  }

  /** These declarations, and all that they need. @param {readonly string[]} places @returns {Set<string>} */
  neededFor(places) {
    /** @type {Set<string>} */
    const needed = new Set();
    const open = [...places];
    for (let place = open.pop(); place !== undefined; place = open.pop()) {
      if (needed.has(place)) continue;
      needed.add(place);
      open.push(...this.#next(place));
    }
    return needed;
  }

  /** What one declaration needs, and its module before that can run. @param {string} place */
  #next(place) {
    const [path, name] = /** @type {[string, string]} */ (place.split('#'));
    const { imports, needs } = this.#namesIn(path);
    return [...(needs.get(name) ?? []), ...(needs.get('') ?? [])].flatMap((each) =>
      imports.has(each) || needs.has(each) ? this.#follow(path, imports.get(each) ?? each) : [],
    );
  }

  /** @param {string} path @param {Foreign | string} what @returns {string[]} */
  #follow(path, what) {
    if (typeof what === 'string') return [`${path}#${what}`];
    const family = /^@quorate\/patterns\/(.+)$/.exec(what.specifier)?.[1];
    const target =
      family === undefined ? posix.join(posix.dirname(path), what.specifier) : `${PATTERNS}${family}/index.ts`;
    if (!target.startsWith(PATTERNS) || !this.#repo.has(target)) return [];
    const names = what.imported === '*' ? [...this.#namesIn(target).exports.keys()] : [what.imported];
    return names.flatMap((name) => this.#declared(target, name));
  }

  /** @param {string} path @param {string} name */
  #declared(path, name) {
    const { imports, exports } = this.#namesIn(path);
    const what = exports.get(name);
    if (what === undefined) return [];
    return this.#follow(path, typeof what === 'string' ? (imports.get(what) ?? what) : what);
  }

  /** @param {string} path */
  #namesIn(path) {
    let names = this.#names.get(path);
    if (names === undefined) {
      names = namesOf(this.#repo.module(path));
      this.#names.set(path, names);
    }
    return names;
  }
}

const PATTERNS = 'packages/patterns/src/';
