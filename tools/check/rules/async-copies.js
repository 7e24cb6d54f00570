import { isPackageCode, packageOf } from '../layout.js';
import { walk } from '../walk.js';

/** @import { Node, Rule } from '../types.ts' */

/** The packages that build on `@quorate/env/async`. The others lie below it, or run without an `Env`. */
const PACKAGES = ['cluster', 'gateways', 'engines', 'services', 'actors', 'dashboard', 'quorate'];

/** Files that may look like a copy, with the reason. @type {Readonly<Record<string, string>>} */
const ALLOWED = {
  'packages/dashboard/src/page/cluster/watches/prefix-watch.ts': 'runs in a browser, without an Env',
  'packages/engines/src/runtime/async/time.ts': "adds the coordinator's timeout error to withTimeout",
  'packages/engines/src/runtime/process/next-iteration.ts': 'must work while a test has faked the timers',
};

const LAYER = "from '@quorate/env/async'";
const SLEEP = `import sleep, sleepUnlessAborted, waitAtMost or WakeableWait ${LAYER}, or without an Env, setTimeout from 'node:timers/promises'`;
const RETRY = `import retry ${LAYER} (in engines, actors and services: from runtime/async/retry.ts or '@quorate/engines/internal')`;

/** The names of the layer that a module must not declare again. */
const NAMES = [
  'sleep',
  'sleepUnlessAborted',
  'withTimeout',
  'waitAtMost',
  'nextTurn',
  'atEndOfTurn',
  'WakeableWait',
  'EarliestTimer',
  'KernelDriver',
  'Batcher',
  'Renewal',
];

/**
 * Points out new copies of the async layer: a sleep made of a promise and a timer, a retry loop, and a declaration with
 * one of the layer's names.
 *
 * @type {Rule}
 */
export const asyncCopies = {
  name: 'async-copies',
  check: (repo) =>
    repo.paths
      .filter((path) => isPackageCode(path) && PACKAGES.includes(packageOf(path) ?? '') && !(path in ALLOWED))
      .flatMap((path) => {
        const { program, lineOf } = repo.module(path);
        const problems = program['body']
          .flatMap(declaredBy)
          .filter((/** @type {Node} */ id) => NAMES.includes(id['name']))
          .map((/** @type {Node} */ id) => ({
            path,
            line: lineOf(id.start),
            message: `declares its own ${id['name']}; import it ${LAYER}`,
          }));
        walk(program, (node) => {
          if (isSleep(node))
            problems.push({ path, line: lineOf(node.start), message: `builds a sleep from a timer; ${SLEEP}` });
          if (isRetryLoop(node))
            problems.push({ path, line: lineOf(node.start), message: `has its own retry loop; ${RETRY}` });
        });
        return problems;
      }),
};

/** @param {Node} statement @returns {Node[]} */
function declaredBy(statement) {
  const node = statement['declaration'] ?? statement;
  if (node.type === 'VariableDeclaration') return node.declarations.map((/** @type {Node} */ each) => each['id']);
  return ['FunctionDeclaration', 'ClassDeclaration'].includes(node.type) ? [node.id] : [];
}

/** @param {Node} call */
const calleeOf = ({ callee }) => callee.property?.name ?? callee.name;

/** @param {Node} root @param {(node: Node) => boolean} matches */
function contains(root, matches) {
  let isFound = false;
  walk(root, (node) => {
    isFound ||= matches(node);
    return !isFound;
  });
  return isFound;
}

/** Whether this is a `new Promise` that passes its `resolve` to a timer. @param {Node} node */
function isSleep(node) {
  if (node.type !== 'NewExpression' || calleeOf(node) !== 'Promise') return false;
  const resolve = node['arguments'][0]?.params?.[0]?.name;
  if (resolve === undefined) return false;
  /** @param {Node} argument */
  const resolves = (argument) =>
    argument['name'] === resolve ||
    (argument['body']?.callee?.name === resolve && argument['body'].arguments.length === 0);
  return contains(
    node,
    (call) =>
      call.type === 'CallExpression' &&
      ['at', 'after', 'setTimeout'].includes(calleeOf(call)) &&
      call['arguments'].some(resolves),
  );
}

/** Whether this is a loop that only tries `return await …`, and sleeps after a failure. @param {Node} node */
function isRetryLoop(node) {
  if (node.type !== 'ForStatement' && node.type !== 'WhileStatement') return false;
  /** @param {Node} statement */
  const isAttempt = ({ type, block, handler }) =>
    type === 'TryStatement' && handler !== null && block.body.length === 1 && block.body[0].type === 'ReturnStatement';
  /** @param {Node} call */
  const sleeps = (call) =>
    call.type === 'CallExpression' && /^(sleep|sleepUnlessAborted|pause|setTimeout)$/.test(calleeOf(call));
  return (node['body'].body ?? []).some?.(isAttempt) === true && contains(node['body'], sleeps);
}
