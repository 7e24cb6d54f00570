import vm from 'node:vm';
import { parseModule } from '../check/module.js';
import { freeNames } from './free-names.js';

/** @import { Node } from '../check/types.ts' */

/** The web platform globals that the browser-compatible packages may use. */
export const WEB_GLOBALS = [
  'AbortController',
  'DOMException',
  'MessageChannel',
  'Symbol.asyncDispose',
  'Symbol.dispose',
  'TextDecoder',
  'TextEncoder',
  'atob',
  'btoa',
  'console',
];

/** Names of the global object. */
const GLOBAL_OBJECT_NAMES = ['globalThis', 'window', 'self', 'global'];

/** The ECMAScript built-in globals, excluding the global object itself and `console`. */
const BUILT_INS = new Set([...vm.runInNewContext('Object.getOwnPropertyNames(globalThis)'), 'arguments']);
for (const name of [...GLOBAL_OBJECT_NAMES, 'console']) BUILT_INS.delete(name);

/**
 * Returns the non-ECMAScript globals that a program uses, by name or as properties of `globalThis`. `Symbol.dispose`
 * and `Symbol.asyncDispose` are included, because some browsers lack them.
 *
 * @param {string} code
 * @returns {string[]}
 */
export function globalsOf(code) {
  const { program } = parseModule('bundle.js', code);
  const names = freeNames(program).flatMap(({ node, parents }) => {
    const parent = parents.at(-1);
    const member = parent?.type === 'MemberExpression' && parent['object'] === node ? memberOf(parent) : undefined;
    const name = node['name'];
    if (GLOBAL_OBJECT_NAMES.includes(name)) return member === undefined ? [name] : [member];
    return name === 'Symbol' && /^(d|asyncD)ispose$/.test(member ?? '') ? [`Symbol.${member}`] : [name];
  });
  return [...new Set(names)].filter((name) => !BUILT_INS.has(name)).sort();
}

/** @param {Node} access */
const memberOf = ({ property, computed }) => (computed ? property.value : property.name);

/**
 * Runs a bundle in a realm that has only the ECMAScript built-ins and the given globals. Returns its exports.
 *
 * @param {string} code
 * @param {readonly string[]} globals
 * @returns {Promise<Record<string, any>>}
 */
export async function runInBrowserRealm(code, globals) {
  const context = vm.createContext({});
  // V8 adds a console to every realm. Remove it, so that it exists only if `globals` lists it.
  vm.runInContext('delete globalThis.console;', context);
  for (const name of globals) {
    if (name.startsWith('Symbol.')) vm.runInContext(`${name} ??= Symbol('${name}');`, context);
    else context[name] = /** @type {Record<string, unknown>} */ (globalThis)[name];
  }
  return vm.runInContext(`(async () => {\n'use strict';\n${withReturn(code)}\n})()`, context);
}

/**
 * Converts a module without imports to a function body that returns its exports.
 *
 * @param {string} code
 */
function withReturn(code) {
  const { program } = parseModule('bundle.js', code);
  let body = code;
  for (const statement of [...program['body']].reverse()) {
    if (statement.type !== 'ExportNamedDeclaration') continue;
    const members = statement.specifiers.map(
      (/** @type {Node} */ each) => `${each['exported'].name}: ${each['local'].name}`,
    );
    body = `${body.slice(0, statement.start)}return { ${members.join(', ')} };${body.slice(statement.end)}`;
  }
  // A module that exports only types has no export statement.
  return `${body}\nreturn {};`;
}
