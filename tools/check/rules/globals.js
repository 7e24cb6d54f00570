import { freeNames } from '../../test/free-names.js';
import { isPure, isSource, isTest, NAMED_EXCEPTIONS } from '../layout.js';

/** @import { Module, Node, Rule } from '../types.ts' */

/** Globals that pure code must not use, each with its replacement. @type {Readonly<Record<string, string>>} */
const INSTEAD = {
  Date: 'env.clock, or a time that is passed in',
  performance: 'env.clock',
  setTimeout: 'env.timers',
  setInterval: 'env.timers',
  setImmediate: 'env.tasks',
  clearTimeout: 'the Disposable that env.timers returns',
  clearInterval: 'the Disposable that env.timers returns',
  clearImmediate: 'env.tasks',
  queueMicrotask: 'env.tasks',
  requestAnimationFrame: 'env.timers',
  MessageChannel: 'env.tasks',
  'Math.random': 'a stream of env.random, or a number that is passed in',
  crypto: 'a stream of env.random',
  process: 'settings that are passed in',
  Buffer: 'Uint8Array, DataView and TextEncoder',
  fetch: 'env.net',
  WeakRef: 'explicit ownership, because garbage collection is not deterministic',
  FinalizationRegistry: 'explicit ownership, because finalizers are not deterministic',
  'AbortSignal.any': 'a listener that you remove afterwards, because this one leaks',
  'AbortSignal.timeout': 'env.timers',
};
/** Globals that tests of pure code must not use, because real time and randomness make them flaky. */
const IN_TESTS = ['setTimeout', 'setInterval', 'Math.random', 'AbortSignal.timeout'];
/** Node types that wrap an expression without changing its value. */
const WRAPPERS = [
  'ParenthesizedExpression',
  'TSAsExpression',
  'TSNonNullExpression',
  'TSSatisfiesExpression',
  'TSTypeAssertion',
];
/** Names of the global object. */
const GLOBAL_OBJECTS = ['globalThis', 'window', 'self', 'global'];

/** Pure packages must take time, randomness and I/O as inputs. @type {Rule} */
export const globals = {
  name: 'globals',
  check: (repo) =>
    repo.paths
      .filter((path) => isSource(path) && isPure(path))
      .flatMap((path) => {
        const banned = isTest(path) ? IN_TESTS : Object.keys(INSTEAD);
        const uses = usesIn(repo.module(path)).filter(({ name }) => banned.includes(name));
        const excepted = NAMED_EXCEPTIONS.find((exception) => exception.path === path)?.names ?? [];
        const stale = excepted.filter((name) => !uses.some((use) => use.name === name));
        return [
          ...uses
            .filter(({ name }) => !excepted.includes(name))
            .map(({ name, line }) => ({ path, line, message: `uses ${name}; use ${INSTEAD[name]}` })),
          ...stale.map((name) => ({
            path,
            line: 0,
            message: `no longer uses ${name}; remove its exception from tools/check/layout.js`,
          })),
        ];
      }),
};

/**
 * @param {Module} module
 * @returns {{ name: string, line: number }[]}
 */
const usesIn = (module) =>
  freeNames(module.program).flatMap(({ node, parents }) =>
    namesUsed(node, parents).map((name) => ({ name, line: module.lineOf(node.start) })),
  );

/**
 * Returns the banned names that a reference to a global uses: the global itself, a member such as `Math.random`, or a
 * property of the global object such as `globalThis.Date`. Handles dots, brackets and destructuring.
 *
 * @param {Node} node
 * @param {readonly Node[]} parents
 * @returns {string[]}
 */
function namesUsed(node, parents) {
  const name = node['name'];
  const members = membersTaken(node, parents);
  const names = GLOBAL_OBJECTS.includes(name) ? members : [name, ...members.map((member) => `${name}.${member}`)];
  return names.filter((each) => each in INSTEAD);
}

/**
 * @param {Node} node
 * @param {readonly Node[]} parents
 * @returns {string[]}
 */
function membersTaken(node, parents) {
  const outer = parents.findLastIndex((each) => !WRAPPERS.includes(each.type));
  const [parent, whole] = [parents[outer], parents[outer + 1] ?? node];
  if (parent?.type === 'MemberExpression' && parent['object'] === whole) {
    const { property, computed } = parent;
    const member = computed ? property.value : property.name;
    return typeof member === 'string' ? [member] : [];
  }
  if (parent?.type === 'VariableDeclarator' && parent['id'].type === 'ObjectPattern') {
    return parent['id'].properties.map(
      (/** @type {Node} */ property) => property['key']?.name ?? property['key']?.value,
    );
  }
  return [];
}
