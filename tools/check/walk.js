/** @import { Node } from './types.ts' */

/** @param {unknown} value @returns {value is Node} */
const isNode = (value) =>
  typeof value === 'object' && value !== null && typeof (/** @type {{ type?: unknown }} */ (value).type) === 'string';

/**
 * The nodes directly below a node.
 *
 * @param {Node} node
 * @returns {Node[]}
 */
export function childrenOf(node) {
  /** @type {Node[]} */
  const children = [];
  for (const value of Object.values(node)) {
    if (Array.isArray(value)) children.push(...value.filter(isNode));
    else if (isNode(value)) children.push(value);
  }
  return children;
}

/**
 * Visits a node and its descendants in source order. If `visit` returns `false`, that node's children are skipped.
 *
 * @param {Node} node
 * @param {(node: Node) => unknown} visit
 */
export function walk(node, visit) {
  if (visit(node) === false) return;
  for (const child of childrenOf(node)) walk(child, visit);
}
