import { isPackageCode } from '../layout.js';

/** @import { Node, Rule } from '../types.ts' */

/** The folders of the package's entry points, which may re-export a whole index. */
const ENTRY_POINTS = ['packages/quorate/src/by-name/', 'packages/quorate/src/entry/'];

/**
 * Exports must have names, and may use only TypeScript syntax that can be erased. Only an index or an entry point may
 * re-export a whole module. The list of exported names shows when that would make a name public.
 *
 * @type {Rule}
 */
export const exportsByName = {
  name: 'exports',
  check: (repo) =>
    repo.paths.filter(isPackageCode).flatMap((path) => {
      const module = repo.module(path);
      const isIndex = path.endsWith('/index.ts');
      const mayReexportAll = isIndex || ENTRY_POINTS.some((folder) => path.startsWith(folder));
      return module.program['body'].flatMap((/** @type {Node} */ node) => {
        if (node.type === 'ExportAllDeclaration' && mayReexportAll) return [];
        const message = wrongStatement(node) ?? (isIndex ? wrongInIndex(node) : undefined);
        return message === undefined ? [] : [{ path, line: module.lineOf(node.start), message }];
      });
    }),
};

/** @param {Node} statement */
function wrongStatement(statement) {
  const node = statement['declaration'] ?? statement;
  if (statement.type === 'ExportAllDeclaration') return 'export * hides what is offered; name each export';
  if (statement.type === 'ExportDefaultDeclaration' || exportsDefault(statement))
    return 'default export; give it its name';
  if (statement.type === 'TSExportAssignment') return 'export = is not for ESM; use a named export';
  if (node.type === 'TSEnumDeclaration') return `enum ${node.id.name}; use a union of strings, or a const object`;
  // `declare global` augments global types, and is not a namespace.
  if (node.type === 'TSModuleDeclaration' && node.id.type === 'Identifier' && node.id.name !== 'global')
    return `namespace ${node.id.name}; use a module`;
  return undefined;
}

/** @param {Node} statement */
const exportsDefault = (statement) =>
  statement.type === 'ExportNamedDeclaration' &&
  statement['specifiers'].some((/** @type {Node} */ specifier) => specifier['exported'].name === 'default');

/** @param {Node} node */
function wrongInIndex(node) {
  const isReexport = node.type === 'ExportNamedDeclaration' && node['source'] !== null && node['declaration'] == null;
  return isReexport ? undefined : 'an index.ts only re-exports; move this into a file of its own';
}
