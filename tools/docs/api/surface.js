import { posix } from 'node:path';
import { namesUsed, readDeclarations, textOf } from './declarations.js';

/** @import { Declarations } from './declarations.js' */

/**
 * The API of one subpath: its exports sorted by name, and the types that they refer to but that no subpath exports.
 *
 * @typedef {{ readonly specifier: string, readonly exported: readonly string[], readonly used: readonly string[] }}
 * Surface
 */

/** @typedef {{ readonly path: string, readonly name: string }} Location A declaration's file and its name there. */

/**
 * Returns the API of each subpath of one package.
 *
 * @param {ReadonlyMap<string, string>} entries Maps a specifier to the declaration file of its `index.ts`.
 * @param {(path: string) => string} read
 * @returns {Surface[]}
 */
export function surfacesOf(entries, read) {
  const file = declarationFiles(read);
  const offered = [...entries].map(([specifier, path]) => ({ specifier, ...exportsOf(file, path) }));
  const visible = new Set(offered.flatMap(({ places }) => places.map(keyOf)));
  return offered.map(({ specifier, places, texts }) => ({
    specifier,
    exported: texts,
    used: usedBy(file, places, visible).flatMap((place) => textsOf(file, place)),
  }));
}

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

/** @param {string} a @param {string} b */
const byName = (a, b) => (a < b ? -1 : a > b ? 1 : 0);

/**
 * @param {(path: string) => Declarations} file
 * @param {string} entry
 * @returns {{ places: Location[], texts: string[] }}
 */
function exportsOf(file, entry) {
  /** @type {Location[]} */
  const places = [];
  /** @type {string[]} */
  const texts = [];
  for (const name of [...file(entry).exported.keys()].sort(byName)) {
    const found = resolve(file, entry, name);
    if ('specifier' in found) {
      const as = found.name === name ? name : `${found.name} as ${name}`;
      texts.push(`export { ${as} } from '${found.specifier}';`);
    } else {
      places.push(found);
      if (found.name !== name) texts.push(`export { ${found.name} as ${name} };`);
      texts.push(...textsOf(file, found));
    }
  }
  return { places, texts };
}

/**
 * @param {(path: string) => Declarations} file
 * @param {Location} place
 */
const textsOf = (file, { path, name }) =>
  (file(path).declared.get(name) ?? []).map((declaration) => textOf(file(path), declaration));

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
 * Returns the declarations that `places` refer to, directly or indirectly, except those in `visible`. Sorted by name.
 *
 * @param {(path: string) => Declarations} file
 * @param {readonly Location[]} places
 * @param {ReadonlySet<string>} visible
 * @returns {Location[]}
 */
function usedBy(file, places, visible) {
  /** @type {Map<string, Location>} */
  const used = new Map();
  const open = [...places];
  for (let place = open.pop(); place !== undefined; place = open.pop()) {
    const named = (file(place.path).declared.get(place.name) ?? []).flatMap((node) => [...namesUsed(node)]);
    for (const found of named.map((name) => placeOf(file, place.path, name))) {
      if (found === undefined || visible.has(keyOf(found)) || used.has(keyOf(found))) continue;
      used.set(keyOf(found), found);
      open.push(found);
    }
  }
  return [...used.values()].sort((a, b) => byName(a.name, b.name) || byName(a.path, b.path));
}

/**
 * Finds the declaration of a name that a file uses. Returns undefined if it is outside the package.
 *
 * @param {(path: string) => Declarations} file
 * @param {string} path
 * @param {string} name
 * @returns {Location | undefined}
 */
function placeOf(file, path, name) {
  const found = originOf(file, path, name);
  return found === undefined || 'specifier' in found ? undefined : found;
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
