import { parseSync } from 'oxc-parser';

/** @import { Plugin } from 'rolldown' */
/** @import { Node } from '../check/types.ts' */

/**
 * Marks the top-level declarations of a chunk as free of side effects, so that an application's bundler can drop the
 * unused ones.
 *
 * `"sideEffects": false` only lets a bundler drop whole files. Within a file it must keep `const table = build()`, and
 * everything that `build` refers to. A chunk holds many modules, so without these marks an application would pay for
 * all of them. The marks are correct as long as no top-level initializer modifies another declaration.
 *
 * @param {string} code An ES module.
 * @returns {string}
 */
export function withPureInitializers(code) {
  const statements = /** @type {Node[]} */ (parseSync('chunk.js', code).program.body);
  /** @param {Node} node */
  const text = (node) => code.slice(node.start, node.end);
  let result = '';
  let copied = 0;
  for (const [index, statement] of statements.entries()) {
    if (statement.type !== 'VariableDeclaration') continue;
    const next = statements[index + 1];
    const alias = next !== undefined && isClassAlias(next, statement) ? next : undefined;
    const { kind, declarations } = statement;
    if (alias === undefined && declarations.every(isObviouslyPure)) continue;

    const rewritten = declarations.map((/** @type {Node} */ declarator) => {
      const { id, init } = declarator;
      if (id.type !== 'Identifier') {
        const names = boundNames(id);
        const all = `${names[0]}$destructured`;
        const value = pure(`{ const ${text(declarator)}; return { ${names.join(', ')} }; }`);
        return [`${all} = ${value}`, ...names.map((name) => `${name} = ${pure(`${all}.${name}`)}`)].join(', ');
      }
      // An anonymous class takes its name from the variable, so it must stay in a declaration.
      if (init?.type === 'ClassExpression')
        return `${id.name} = ${pure(`{ var ${text(declarator)}; ${alias ? text(alias) : ''} return ${id.name}; }`)}`;
      if (isObviouslyPure(declarator)) return text(declarator);
      // An annotation covers a call, but not its arguments.
      const isPlainCall = init.callee?.type === 'Identifier' && init.arguments.every(isObviouslyPure);
      return `${id.name} = ${isPlainCall ? `/* @__PURE__ */ ${text(init)}` : pure(`(${text(init)})`)}`;
    });
    result += `${code.slice(copied, statement.start)}${kind} ${rewritten.join(', ')};`;
    copied = (alias ?? statement).end;
  }
  return result + code.slice(copied);
}

/** @returns {Plugin} */
export const pureInitializers = () => ({ name: 'pure-initializers', renderChunk: withPureInitializers });

/** @param {string} body */
const pure = (body) => `/* @__PURE__ */ (() => ${body})()`;

/**
 * Recognises `_a = Class;`, which the compiler emits after a class that refers to its own static private members.
 *
 * @param {Node} statement
 * @param {Node} previous
 */
function isClassAlias({ expression }, { declarations: [{ id, init }, ...others] }) {
  if (others.length > 0 || init?.type !== 'ClassExpression') return false;
  return expression?.type === 'AssignmentExpression' && expression.right.name === id.name;
}

/** @param {Node} pattern @returns {string[]} */
function boundNames(pattern) {
  if (pattern.type === 'Identifier') return [pattern['name']];
  const children = pattern['properties'] ??
    pattern['elements'] ?? [pattern['value'] ?? pattern['left'] ?? pattern['argument']];
  return children.filter(Boolean).flatMap(boundNames);
}

/**
 * Whether every bundler sees without help that evaluating the node has no effect.
 * @param {Node | null} node
 * @returns {boolean}
 */
function isObviouslyPure(node) {
  if (node === null) return true;
  switch (node.type) {
    case 'Literal':
    case 'Identifier':
    case 'ArrowFunctionExpression':
    case 'FunctionExpression':
      return true;
    case 'VariableDeclarator':
      return node['id'].type === 'Identifier' && isObviouslyPure(node['init']);
    case 'TemplateLiteral':
      return node['expressions'].length === 0;
    case 'UnaryExpression':
    case 'BinaryExpression':
      return isConstant(node);
    case 'ArrayExpression':
      return node['elements'].every(isObviouslyPure);
    case 'ObjectExpression':
      return node['properties'].every(isObviouslyPure);
    case 'ClassExpression':
      return isObviouslyPure(node['superClass']) && node['body'].body.every(isObviouslyPure);
    case 'Property':
    case 'MethodDefinition':
      return !node['computed'] && isObviouslyPure(node['value']);
    case 'PropertyDefinition':
      return !node['computed'] && (!node['static'] || isObviouslyPure(node['value']));
    default:
      return false;
  }
}

/** Whether the node is arithmetic on literals, which bundlers fold. @param {Node} node @returns {boolean} */
function isConstant(node) {
  if (node.type === 'UnaryExpression') return isConstant(node['argument']);
  // esbuild does not fold large powers, and then keeps the declaration.
  if (node.type === 'BinaryExpression')
    return node['operator'] !== '**' && isConstant(node['left']) && isConstant(node['right']);
  return node.type === 'Literal' && typeof node['value'] === 'number';
}
