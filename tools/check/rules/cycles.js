import { posix } from 'node:path';
import { isSource, TYPE_CYCLES_ALLOWED } from '../layout.js';

/** @import { Repo, Rule } from '../types.ts' */

/**
 * Forbids import cycles. Type-only cycles are allowed in the folders listed in `TYPE_CYCLES_ALLOWED`.
 *
 * @type {Rule}
 */
export const cycles = {
  name: 'cycles',
  check: (repo) => {
    const atRunTime = cyclesIn(repo, false);
    const known = new Set(atRunTime.map(String));
    const ofTypes = cyclesIn(repo, true).filter((cycle) => !known.has(String(cycle)));
    const folders = Object.keys(TYPE_CYCLES_ALLOWED);
    const excused = (/** @type {string[]} */ cycle) => folders.find((f) => cycle.every((path) => path.startsWith(f)));
    const needed = new Set(ofTypes.map(excused));
    return [
      ...[...atRunTime, ...ofTypes.filter((cycle) => excused(cycle) === undefined)].map((cycle) => ({
        path: /** @type {string} */ (cycle[0]),
        line: 0,
        message: `is part of an import cycle: ${[...cycle, cycle[0]].join(' → ')}; move what they share into a file of its own`,
      })),
      ...folders
        .filter((folder) => !needed.has(folder) && repo.paths.some((path) => path.startsWith(folder)))
        .map((path) => ({ path, line: 0, message: 'no longer has a type cycle; remove it from TYPE_CYCLES_ALLOWED' })),
    ];
  },
};

/**
 * Finds import cycles. Each is rotated to start at its alphabetically first file.
 *
 * @param {Repo} repo
 * @param {boolean} withTypes
 * @returns {string[][]}
 */
function cyclesIn(repo, withTypes) {
  const files = repo.paths.filter(isSource);
  const imports = new Map(files.map((path) => [path, importsOf(repo, path, withTypes)]));
  /** @type {Map<string, 'open' | 'done'>} */
  const state = new Map();
  /** @type {string[]} */
  const way = [];
  /** @type {string[][]} */
  const found = [];
  /** @param {string} path */
  const visit = (path) => {
    state.set(path, 'open');
    way.push(path);
    for (const next of imports.get(path) ?? []) {
      if (state.get(next) === 'open') found.push(fromSmallest(way.slice(way.indexOf(next))));
      else if (!state.has(next)) visit(next);
    }
    way.pop();
    state.set(path, 'done');
  };
  for (const path of files) if (!state.has(path)) visit(path);
  return found;
}

/** @param {Repo} repo @param {string} path @param {boolean} withTypes */
function importsOf(repo, path, withTypes) {
  return repo
    .module(path)
    .requests.filter(({ specifier, isType }) => specifier.startsWith('.') && (withTypes || !isType))
    .map(({ specifier }) => posix.join(posix.dirname(path), specifier))
    .filter((target) => repo.has(target));
}

/** @param {string[]} cycle */
function fromSmallest(cycle) {
  const first = cycle.indexOf(/** @type {string} */ ([...cycle].sort()[0]));
  return [...cycle.slice(first), ...cycle.slice(0, first)];
}
