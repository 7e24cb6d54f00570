import { childrenOf } from '../../check/walk.js';

/** @import { Module, Node } from '../../check/types.ts' */

/**
 * A reference to another module's export. `imported` is the exported name, or `*` for all exports.
 *
 * @typedef {{ readonly specifier: string, readonly imported: string }} ImportRef
 */

/**
 * The runtime dependencies of a module's declarations. Types are excluded.
 *
 * @typedef {object} Names
 * @property {ReadonlyMap<string, ImportRef>} imports Imports by local name.
 * @property {ReadonlyMap<string, ImportRef | string>} exports Each export's local name, or its source if it is
 * re-exported.
 * @property {readonly string[]} reexported The specifiers of the modules that it re-exports as a whole.
 * @property {ReadonlyMap<string, ReadonlySet<string>>} needs The names that each declaration references. The key `''`
 * holds those of top-level statements that declare nothing.
 */

/** @param {Module} module @returns {Names} */
export function namesOf({ program }) {
  /** @type {Map<string, ImportRef>} */
  const imports = new Map();
  /** @type {Map<string, ImportRef | string>} */
  const exports = new Map();
  /** @type {string[]} */
  const reexported = [];
  /** @type {Map<string, Set<string>>} */
  const needs = new Map([['', new Set()]]);
  for (const statement of /** @type {readonly Node[]} */ (program['body'])) {
    if (statement['importKind'] === 'type' || statement['exportKind'] === 'type') continue;
    if (statement.type === 'ImportDeclaration') addImports(imports, statement);
    else if (statement.type === 'ExportAllDeclaration') reexported.push(statement['source'].value);
    else if (statement.type === 'ExportNamedDeclaration' && statement['declaration'] === null)
      addExports(exports, statement);
    else {
      const declaration = statement['declaration'] ?? statement;
      const declared = declaredBy(declaration);
      const referenced = identifiersIn(declaration);
      for (const name of declared.length === 0 ? [''] : declared)
        needs.set(name, new Set([...(needs.get(name) ?? []), ...referenced]));
      if (declaration !== statement) for (const name of declared) exports.set(name, name);
    }
  }
  return { imports, exports, reexported, needs };
}

/** @param {Map<string, ImportRef>} imports @param {Node} statement */
function addImports(imports, statement) {
  const specifier = statement['source'].value;
  for (const each of statement['specifiers']) {
    if (each.importKind === 'type') continue;
    const imported =
      each.type === 'ImportSpecifier'
        ? nameOf(each.imported)
        : each.type === 'ImportDefaultSpecifier'
          ? 'default'
          : '*';
    imports.set(each.local.name, { specifier, imported });
  }
}

/** @param {Map<string, ImportRef | string>} exports @param {Node} statement */
function addExports(exports, statement) {
  const specifier = statement['source']?.value;
  for (const each of statement['specifiers']) {
    if (each.exportKind === 'type') continue;
    const local = nameOf(each.local);
    exports.set(nameOf(each.exported), specifier === undefined ? local : { specifier, imported: local });
  }
}

/** @param {Node} node An identifier or a string literal. @returns {string} */
const nameOf = (node) => node['name'] ?? node['value'];

/** @param {Node} node @returns {string[]} */
function declaredBy(node) {
  if (node.type === 'VariableDeclaration')
    return node['declarations'].flatMap((/** @type {Node} */ each) => [...identifiersIn(each['id'])]);
  const isNamed = ['FunctionDeclaration', 'ClassDeclaration'].includes(node.type) && node['id'] !== null;
  return isNamed ? [node['id'].name] : [];
}

/**
 * Collects the identifiers under a node that may refer to a declaration, excluding property names and types.
 *
 * @param {Node} node
 * @param {Set<string>} [found]
 */
function identifiersIn(node, found = new Set()) {
  for (const part of partsOf(node)) identifiersIn(part, found);
  if (node.type === 'Identifier') found.add(node['name']);
  return found;
}

/** @param {Node} node @returns {readonly Node[]} */
function partsOf(node) {
  if (node.type === 'Identifier') return [];
  if (node.type.startsWith('TS'))
    return childrenOf(node).filter((part) => part === node['expression'] || part === node['parameter']);
  const name = node.type === 'MemberExpression' ? node['property'] : node['key'];
  return childrenOf(node).filter((part) => part !== name || node['computed'] === true);
}
