import { isolatedDeclarationSync } from 'rolldown/experimental';
import { parseModule } from '../../check/module.js';
import { walk } from '../../check/walk.js';

/** @import { Node } from '../../check/types.ts' */

/**
 * The module that a name is imported from, and its name there.
 *
 * @typedef {{ readonly from: string, readonly name: string }} Origin
 */

/**
 * The names that a module declares, imports and exports. `text` is the module as a declaration file. A name has several
 * nodes if it is overloaded, or is both a type and a value. `exportsAllOf` lists the specifiers of `export *`.
 *
 * @typedef {{
 *   readonly text: string,
 *   readonly comments: readonly { readonly start: number, readonly end: number }[],
 *   readonly declared: ReadonlyMap<string, readonly Node[]>,
 *   readonly imported: ReadonlyMap<string, Origin>,
 *   readonly exported: ReadonlyMap<string, Origin | string>,
 *   readonly exportsAllOf: readonly string[],
 * }} Declarations
 */

/**
 * @param {string} path
 * @param {string} source The module's TypeScript source.
 * @returns {Declarations}
 */
export function readDeclarations(path, source) {
  const { code: text, errors } = isolatedDeclarationSync(path, source);
  if (errors.length > 0) throw new Error(`cannot derive the declarations of ${path}: ${errors[0]?.message}`);
  const { program, comments } = parseModule(path.replace(/\.ts$/, '.d.ts'), text);
  /** @type {Map<string, Node[]>} */
  const declared = new Map();
  /** @type {Map<string, Origin>} */
  const imported = new Map();
  /** @type {Map<string, Origin | string>} */
  const exported = new Map();
  for (const statement of program['body']) {
    const from = statement.source?.value;
    const declaration = statement.declaration ?? statement;
    for (const name of namesDeclared(declaration)) {
      declared.set(name, [...(declared.get(name) ?? []), declaration]);
      if (statement.type === 'ExportNamedDeclaration') exported.set(name, name);
    }
    for (const specifier of statement.specifiers ?? []) {
      if (statement.type === 'ImportDeclaration') {
        imported.set(specifier.local.name, { from, name: specifier.imported?.name ?? '*' });
      } else {
        const { local, exported: as } = specifier;
        exported.set(as.name, from === undefined ? local.name : { from, name: local.name });
      }
    }
  }
  const exportsAllOf = program['body'].flatMap((/** @type {Node} */ each) =>
    each.type === 'ExportAllDeclaration' && each['exported'] === null ? each['source'].value : [],
  );
  return { text, comments, declared, imported, exported, exportsAllOf };
}

/** @param {Node} declaration @returns {string[]} */
function namesDeclared(declaration) {
  if (declaration.type === 'VariableDeclaration') {
    return declaration['declarations'].map((/** @type {Node} */ each) => each['id'].name);
  }
  return /^(Class|TSDeclareFunction|TSInterface|TSTypeAlias)/.test(declaration.type) ? [declaration['id'].name] : [];
}

/**
 * Returns the types and values that a declaration refers to. Names in a namespace are qualified, as in `a.B`.
 *
 * @param {Node} declaration
 * @param {(node: Node) => boolean} isHidden Selects the members to leave out.
 * @returns {Set<string>}
 */
export function namesUsed(declaration, isHidden = isPrivate) {
  /** @type {Set<string>} */
  const names = new Set();
  walk(declaration, (node) => {
    const named =
      node['typeName'] ?? node['exprName'] ?? heritage(node) ?? (node['computed'] ? node['key'] : undefined);
    const name = dotted(named);
    if (name !== undefined) names.add(name);
    return !isHidden(node);
  });
  return names;
}

/** @param {Node} node */
const heritage = (node) =>
  node['superClass'] ?? (/^TS(ClassImplements|InterfaceHeritage)$/.test(node.type) ? node['expression'] : undefined);

/** @param {Node | undefined} node @returns {string | undefined} */
function dotted(node) {
  switch (node?.type) {
    case 'Identifier':
      return node['name'];
    case 'TSQualifiedName':
      return `${dotted(node['left'])}.${dotted(node['right'])}`;
    case 'MemberExpression':
      return `${dotted(node['object'])}.${dotted(node['property'])}`;
    default:
      return undefined;
  }
}

/** @param {Node} node */
export const isPrivate = (node) => node['key']?.type === 'PrivateIdentifier' || node['accessibility'] === 'private';

const LINE_MAX = 120;

/**
 * Formats a declaration without comments, private members or `declare`. A long union gets one line per member.
 *
 * @param {Declarations} file
 * @param {Node} declaration
 * @returns {string}
 */
export function textOf(file, declaration) {
  const whole = sliceOf(file, declaration);
  if (declaration.type !== 'TSTypeAliasDeclaration') return tidied(whole);
  const line = onOneLine(whole);
  const type = declaration['typeAnnotation'];
  if (line.length <= LINE_MAX) return line;
  if (type.type !== 'TSUnionType') return tidied(whole);
  const head = onOneLine(sliceOf(file, { ...declaration, end: type.start }).replace(/[\s|]*$/, ''));
  return `${[head, ...type.types.map((/** @type {Node} */ each) => `  | ${onOneLine(sliceOf(file, each))}`)].join('\n')};`;
}

/**
 * The text of a node without comments and private members.
 *
 * @param {Declarations} file
 * @param {Node} node
 * @returns {string}
 */
function sliceOf({ text, comments }, node) {
  /** @type {{ readonly start: number, readonly end: number }[]} */
  const cuts = comments.filter(({ start, end }) => start >= node.start && end <= node.end);
  walk(node, (each) => {
    if (isPrivate(each) && each.end <= node.end) cuts.push(each);
    return !isPrivate(each);
  });
  let at = node.start;
  let kept = '';
  for (const { start, end } of cuts.sort((a, b) => a.start - b.start)) {
    kept += text.slice(at, start);
    at = end;
  }
  return withTypeParametersInline(kept + text.slice(at, node.end));
}

/** Oxc prints each type parameter on a line of its own. @param {string} text */
const withTypeParametersInline = (text) =>
  text.replace(/<\n(\t*)\t(.*?)\n\1>/gs, (_, _indent, parameters) => `<${parameters.trim().replace(/\s+/g, ' ')}>`);

/** @param {string} text */
const onOneLine = (text) =>
  text
    .replace(/^declare /, '')
    .replace(/\s+/g, ' ')
    .replace(/= \| /, '= ')
    .replace(/; \}/g, ' }')
    .trim();

/** @param {string} text */
const tidied = (text) =>
  text
    .replace(/^declare /, '')
    .split('\n')
    .map((line) => line.trimEnd().replaceAll('\t', '  '))
    .filter((line) => line.trim() !== '')
    .join('\n');
