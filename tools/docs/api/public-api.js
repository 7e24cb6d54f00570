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
 * `mentions()` returns the declarations that the rest of its signature refers to. `part()` returns the base class, if
 * that only serves to divide a class into several files. Its members count as those of the class.
 *
 * @typedef {{
 *   readonly name: string,
 *   readonly key: string,
 *   readonly file: Declarations,
 *   readonly nodes: readonly Node[],
 *   readonly isExported: boolean,
 *   hides(member: Node): boolean,
 *   mentions(): Item[],
 *   part(): Item | undefined,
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
  const item = (name, place, isExported = exportedKeys.has(keyOf(place))) => {
    const declarations = modules.declarationsOf(place.path);
    const nodes = declarations.declared.get(place.name) ?? [];
    // A class that cannot be imported cannot be constructed either.
    const hides = (/** @type {Node} */ node) =>
      isPrivate(node) ||
      (node['key'] !== undefined && docOf(declarations, node).isInternal) ||
      (node['kind'] === 'constructor' && !isExported);
    const part = () => {
      const subclass = nodes.find((node) => node['superClass']?.type === 'Identifier');
      const found = subclass && modules.locateUse(place.path, subclass['superClass'].name);
      if (subclass === undefined || found === undefined || exportedKeys.has(keyOf(found))) return undefined;
      const base = item(found.name, found, isExported);
      return base.nodes.some((node) => isPartOf(node, subclass)) ? base : undefined;
    };
    const mentions = () => {
      const base = part();
      return nodes
        .flatMap((node) => [...namesUsed(node, hides)])
        .flatMap((used) => modules.locateUse(place.path, used) ?? [])
        .flatMap((found) => (keyOf(found) === base?.key ? base.mentions() : item(found.name, found)));
    };
    return { name, key: keyOf(place), file: declarations, nodes, isExported, hides, mentions, part };
  };

  return subpaths.map(({ specifier, page, places }) => ({
    specifier,
    page,
    exported: places.map(({ name, place }) => item(name, place)),
  }));
}

/**
 * Whether a base class is abstract, and its members can be listed with the subclass because its type parameters have
 * the same names there.
 *
 * @param {Node} base
 * @param {Node} subclass
 */
function isPartOf(base, subclass) {
  const declared = base['typeParameters']?.params.map((/** @type {Node} */ each) => each['name'].name) ?? [];
  const passed = subclass['superTypeArguments']?.params.map((/** @type {Node} */ each) => each['typeName']?.name) ?? [];
  return base['abstract'] === true && declared.join() === passed.join();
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
 * declaration. Each member comes with the file that declares it.
 *
 * @param {Item} item
 * @param {Node} node One of the item's nodes.
 * @returns {{ body: Node, members: { file: Declarations, member: Node }[] } | undefined}
 */
export function membersOf(item, node) {
  const body = node['body'] ?? node['typeAnnotation'] ?? node['declarations']?.[0].id.typeAnnotation?.typeAnnotation;
  if (!/^(ClassBody|TSInterfaceBody|TSTypeLiteral)$/.test(body?.type)) return undefined;
  const base = node['superClass'] ? item.part() : undefined;
  const inherited = base?.nodes.flatMap((each) => membersOf(base, each)?.members ?? []) ?? [];
  const own = /** @type {Node[]} */ (body.body ?? body.members).filter((member) => !item.hides(member));
  return { body, members: [...inherited, ...own.map((member) => ({ file: item.file, member }))] };
}
