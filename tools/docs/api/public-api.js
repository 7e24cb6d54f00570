/** Locates the declaration behind each export, following re-exports across packages. */
import { isPrivate, namesUsed } from './declarations.js';
import { docOf } from './doc-comments.js';
import { keyOf, Modules, workspaceResolver } from './origins.js';

/** @import { Node, Repo } from '../../check/types.ts' */
/** @import { Declarations } from './declarations.js' */
/** @import { Location, PackageResolver } from './origins.js' */

/**
 * A named declaration. It has several nodes if it is overloaded, or is both a type and a value. `key` identifies the
 * declaration whatever name it is exported under. `hides()` selects the members that are not for users, and
 * `mentions()` returns the declarations that the rest of its signature refers to.
 *
 * @typedef {{
 *   readonly name: string,
 *   readonly key: string,
 *   readonly file: Declarations,
 *   readonly nodes: readonly Node[],
 *   readonly isExported: boolean,
 *   hides(member: Node): boolean,
 *   mentions(): Item[],
 * }} Item
 */

/** @typedef {{ readonly specifier: string, readonly page: string, readonly exported: readonly Item[] }} Subpath */

/**
 * Returns the exports of every subpath. The specifiers are those that users import, such as `quorate/engines`.
 *
 * @param {Repo} repo
 * @param {PackageResolver} [resolvePackage]
 * @returns {Subpath[]}
 */
export function publicApi(repo, resolvePackage = workspaceResolver(repo)) {
  const modules = new Modules(repo, resolvePackage);
  const subpaths = entryPoints(repo).map(({ specifier, source, page }) => {
    const places = [...modules.exportsOf(source).keys()].map((name) => {
      const place = modules.locateExport(source, name);
      if (place === undefined) throw new Error(`${source} re-exports ${name} from a module outside the repository`);
      return { name, place };
    });
    return { specifier, page, places };
  });
  const exportedKeys = new Set(subpaths.flatMap(({ places }) => places.map(({ place }) => keyOf(place))));

  /** @param {string} name @param {Location} place @returns {Item} */
  const item = (name, place) => {
    const declarations = modules.declarationsOf(place.path);
    const nodes = declarations.declared.get(place.name) ?? [];
    const isExported = exportedKeys.has(keyOf(place));
    // A class that cannot be imported cannot be constructed either.
    const hides = (/** @type {Node} */ node) =>
      isPrivate(node) ||
      (node['key'] !== undefined && docOf(declarations, node).isInternal) ||
      (node['kind'] === 'constructor' && !isExported);
    const mentions = () =>
      nodes
        .flatMap((node) => [...namesUsed(node, hides)])
        .flatMap((used) => modules.locateUse(place.path, used) ?? [])
        .map((found) => item(found.name, found));
    return { name, key: keyOf(place), file: declarations, nodes, isExported, hides, mentions };
  };

  return subpaths.map(({ specifier, page, places }) => ({
    specifier,
    page,
    exported: places.map(({ name, place }) => item(name, place)),
  }));
}

/** Returns the entry points of the published package, each with its page on the site. @param {Repo} repo */
function entryPoints(repo) {
  return repo.paths.flatMap((source) => {
    const found = /^packages\/quorate\/src\/(?:index|by-name\/(.+))\.ts$/.exec(source);
    if (found === null) return [];
    const subpath = found[1];
    const specifier = subpath === undefined ? 'quorate' : `quorate/${subpath}`;
    return { specifier, source, page: `docs/api/${subpath ?? 'quorate'}.md` };
  });
}

/**
 * Returns the body and the visible members of a class, interface or object type, or undefined for any other
 * declaration.
 *
 * @param {Item} item
 * @param {Node} node One of the item's nodes.
 * @returns {{ body: Node, members: Node[] } | undefined}
 */
export function membersOf({ hides }, node) {
  const body = node['body'] ?? node['typeAnnotation'] ?? node['declarations']?.[0].id.typeAnnotation?.typeAnnotation;
  if (!/^(ClassBody|TSInterfaceBody|TSTypeLiteral)$/.test(body?.type)) return undefined;
  return { body, members: (body.body ?? body.members).filter((/** @type {Node} */ member) => !hides(member)) };
}
