/** @import { Node } from '../../check/types.ts' */

/**
 * Source texts that can replace a node. An empty string removes a statement.
 *
 * @typedef {readonly string[]} Replacements
 */

/**
 * A node's role in its parent, which determines the useful mutations.
 *
 * - `test`: the condition of an `if` or `?:`. It is replaced with `true` and with `false`.
 * - `loop`: a loop condition. It is replaced with `false`.
 * - `clause`: an operand of a condition. It is not negated, because a test that detects its removal detects that too.
 * - `items`: the iterable of a `for…of` loop. It is replaced with `[]`.
 * - `returned`: a return value.
 * - `alone`: the only statement of a branch or loop body. It is not removed, because a false condition does the same.
 * - `value`: anything else.
 *
 * @typedef {'test' | 'loop' | 'clause' | 'items' | 'returned' | 'value' | 'alone'} Role
 */

/**
 * A node's role, and a function that returns the source text of any node.
 *
 * @typedef {{ readonly role: Role, readonly text: (node: Node) => string }} Context
 */

const ARITHMETIC = { '+': '-', '-': '+', '*': '/', '/': '*', '%': '*', '**': '*' };
const BITS = { '<<': '>>', '>>': '<<', '>>>': '>>', '&': '|', '|': '&', '^': '&' };
const BOUNDARY = { '<': '<=', '<=': '<', '>': '>=', '>=': '>' };
const NEGATED = { '<': '>=', '<=': '>', '>': '<=', '>=': '<', '===': '!==', '!==': '===', '==': '!=', '!=': '==' };
const ASSIGNMENT = {
  '+=': '-=',
  '-=': '+=',
  '*=': '/=',
  '/=': '*=',
  '%=': '*=',
  '|=': '&=',
  '&=': '|=',
  '^=': '&=',
  '<<=': '>>=',
  '>>=': '<<=',
  '>>>=': '>>=',
  '??=': '=',
  '||=': '=',
  '&&=': '=',
};
/** Method names and their replacements. */
const METHODS = {
  some: 'every',
  every: 'some',
  startsWith: 'endsWith',
  endsWith: 'startsWith',
  indexOf: 'lastIndexOf',
  lastIndexOf: 'indexOf',
  push: 'unshift',
  unshift: 'push',
  shift: 'pop',
  pop: 'shift',
  min: 'max',
  max: 'min',
  floor: 'ceil',
  ceil: 'floor',
  round: 'floor',
};
/** Methods whose call is replaced with its receiver. */
const OMITTED = ['filter', 'sort', 'toSorted', 'reverse', 'toReversed', 'slice', 'concat', 'trim'];
/** Larger constants are hash constants or language limits, for which one mutation (+1) is enough. */
const SMALL_MAX = 1 << 20;

/**
 * Returns the mutations of an expression or statement.
 *
 * @param {Node} node
 * @param {Context} context
 * @returns {Replacements}
 */
export function replacementsOf(node, context) {
  return [...(BY_ROLE[context.role] ?? []), ...(BY_TYPE[node.type]?.(node, context) ?? []), ...returned(node, context)];
}

/** @type {Partial<Record<Role, Replacements>>} */
const BY_ROLE = { test: ['true', 'false'], loop: ['false'], items: ['[]'] };

/** @type {Record<string, (node: Node, context: Context) => Replacements>} */
const BY_TYPE = {
  BinaryExpression: binary,
  LogicalExpression: logical,
  UnaryExpression: unary,
  UpdateExpression: ({ operator, prefix, argument }, { text }) => {
    const other = operator === '++' ? '--' : '++';
    return [prefix ? other + text(argument) : text(argument) + other];
  },
  AssignmentExpression: ({ operator, left, right }, { text }) => {
    const other = lookup(ASSIGNMENT, operator);
    return other === undefined ? [] : [`${text(left)} ${other} ${text(right)}`];
  },
  Literal: (node, context) => (isValueRole(context.role) ? literal(node) : []),
  CallExpression: call,
  ChainExpression: chain,
  ExpressionStatement: statement,
};

/** @param {Node} node @param {Context} context @returns {Replacements} */
function binary({ operator, left, right }, { role, text }) {
  const isText = [left, right].some((side) => side.type === 'TemplateLiteral' || typeof side.value === 'string');
  const others = [
    ...(isText ? [] : [lookup(ARITHMETIC, operator)]),
    lookup(BITS, operator),
    lookup(BOUNDARY, operator),
    ...(isValueRole(role) ? [lookup(NEGATED, operator)] : []),
  ];
  return others.filter((other) => other !== undefined).map((other) => `${text(left)} ${other} ${text(right)}`);
}

/** @param {Node} node @param {Context} context @returns {Replacements} */
function logical({ operator, left, right }, { role, text }) {
  const sides = [text(left), text(right)];
  if (!isValueRole(role) || operator === '??' || !isBoolean(left) || !isBoolean(right)) return sides;
  return [...sides, operator === '&&' ? 'false' : 'true'];
}

/** @param {Node} node @returns {boolean} */
function isBoolean(node) {
  if (node.type === 'ParenthesizedExpression') return isBoolean(node['expression']);
  if (node.type === 'LogicalExpression') return isBoolean(node['left']) && isBoolean(node['right']);
  return (
    (node.type === 'BinaryExpression' && node['operator'] in NEGATED) ||
    (node.type === 'UnaryExpression' && node['operator'] === '!')
  );
}

/** @param {Node} node @param {Context} context @returns {Replacements} */
function unary({ operator, argument }, { role, text }) {
  if (operator === '!') return isValueRole(role) ? [text(argument)] : [];
  return operator === '-' || operator === '~' ? [text(argument)] : [];
}

/** @param {Node} node @returns {Replacements} */
function literal({ value, bigint }) {
  if (typeof value === 'boolean') return [String(!value)];
  if (typeof bigint === 'string') return [`${BigInt(bigint) + 1n}n`];
  if (typeof value !== 'number' || Math.abs(value) >= Number.MAX_SAFE_INTEGER) return [];
  return Number.isInteger(value) && value >= 1 && value <= SMALL_MAX
    ? [String(value + 1), String(value - 1)]
    : [String(value + 1)];
}

/** @param {Node} node @param {Context} context @returns {Replacements} */
function call(node, { text }) {
  const { callee } = node;
  if (callee.type !== 'MemberExpression' || callee.computed || callee.property.type !== 'Identifier') return [];
  const { name } = callee.property;
  const [receiver, whole] = [text(callee.object), text(node)];
  const other = lookup(METHODS, name);
  const rest = whole.slice(callee.property.end - node.start);
  if (other !== undefined) return [`${receiver}.${other}${rest}`];
  return OMITTED.includes(name) ? [receiver] : [];
}

/**
 * Replaces each `?.` in a chain with a non-optional access.
 *
 * @param {Node} node
 * @param {Context} context
 * @returns {Replacements}
 */
function chain(node, { text }) {
  const whole = text(node);
  /** @type {string[]} */
  const replacements = [];
  for (let link = node['expression']; link !== undefined; link = link.object ?? link.callee ?? link.expression) {
    if (!link.optional) continue;
    const at = whole.indexOf('?.', (link.object ?? link.callee).end - node.start);
    const dot = /^[[(]/.test(whole.slice(at + 2)) ? '' : '.';
    replacements.push(whole.slice(0, at) + dot + whole.slice(at + 2));
  }
  return replacements;
}

/** @param {Node} node @param {Context} context @returns {Replacements} */
function statement({ expression, directive }, { role, text }) {
  if (role === 'alone' || typeof directive === 'string') return [];
  return /^(super|unreachable)\(/.test(text(expression)) ? [] : [''];
}

const PLAIN =
  /^(Identifier|MemberExpression|CallExpression|ChainExpression|NewExpression|ObjectExpression|ArrayExpression|AwaitExpression)$/;

/**
 * Replaces a return value with `undefined`. Operator expressions are left to their own mutations.
 *
 * @param {Node} node
 * @param {Context} context
 * @returns {Replacements}
 */
const returned = (node, { role }) =>
  role === 'returned' && PLAIN.test(node.type) && node['name'] !== 'undefined' ? ['undefined'] : [];

/** Whether an expression is used as a value, not as a condition, and so is worth negating. @param {Role} role */
const isValueRole = (role) => role === 'value' || role === 'returned';

/** @param {Record<string, string>} table @param {string} name @returns {string | undefined} */
const lookup = (table, name) => (Object.hasOwn(table, name) ? table[name] : undefined);
