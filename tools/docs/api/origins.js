/** Follows names through the declaration files of one package. */
import { posix } from 'node:path';
import { readDeclarations } from './declarations.js';

/** @import { Declarations } from './declarations.js' */

/** @typedef {{ readonly path: string, readonly name: string }} Location A declaration's file and its name there. */

/**
 * Returns a function that parses each declaration file once.
 *
 * @param {(path: string) => string} read
 * @returns {(path: string) => Declarations}
 */
export function declarationFiles(read) {
  /** @type {Map<string, Declarations>} */
  const files = new Map();
  return (path) => {
    const known = files.get(path) ?? readDeclarations(path, read(path));
    files.set(path, known);
    return known;
  };
}

/** @param {Location} place */
export const keyOf = ({ path, name }) => `${path}#${name}`;

/**
 * Follows an export to the file that declares it, or out of the package.
 *
 * @param {(path: string) => Declarations} file
 * @param {string} path
 * @param {string} name
 * @returns {Location | { readonly specifier: string, readonly name: string }}
 */
export function resolve(file, path, name) {
  const origin = file(path).exported.get(name);
  if (origin === undefined) throw new Error(`${path} exports no ${name}; run npm run build`);
  if (typeof origin !== 'string') return follow(file, path, origin.from, origin.name);
  if (file(path).declared.has(origin)) return { path, name: origin };
  const imported = file(path).imported.get(origin);
  if (imported === undefined) throw new Error(`${path} exports ${origin}, which it neither declares nor imports`);
  return follow(file, path, imported.from, imported.name);
}

/**
 * @param {(path: string) => Declarations} file
 * @param {string} path
 * @param {string} from
 * @param {string} name
 * @returns {ReturnType<typeof resolve>}
 */
function follow(file, path, from, name) {
  if (!from.startsWith('.')) return { specifier: from, name };
  return resolve(file, posix.join(posix.dirname(path), from.replace(/\.[jt]s$/, '.d.ts')), name);
}

/**
 * Follows a name that a file uses to its declaration, or out of the package. Returns undefined for globals and type
 * parameters.
 *
 * @param {(path: string) => Declarations} file
 * @param {string} path
 * @param {string} name
 * @returns {ReturnType<typeof resolve> | undefined}
 */
export function originOf(file, path, name) {
  const [first = '', member = ''] = name.split('.');
  const { declared, imported } = file(path);
  if (declared.has(first)) return { path, name: first };
  const origin = imported.get(first);
  if (origin === undefined) return undefined;
  return follow(file, path, origin.from, origin.name === '*' ? member : origin.name);
}
