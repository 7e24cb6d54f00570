/** Prints a program as pseudocode. */
import type { AsyncFunction, Block, Call, Expression, Program, Statement, Step } from './program.fixture.ts';

const indented = (text: string): string => text.replace(/^/gm, '  ');

const block = (body: Block): string => (body.length === 0 ? '{}' : `{\n${indented(body.map(statement).join('\n'))}\n}`);

function statement(node: Statement): string {
  switch (node.kind) {
    case 'throw':
      return `throw new Error('${node.message}');`;
    case 'loop':
      return `repeat (${node.times}) ${block(node.body)}`;
    case 'if':
      return `if (await ${expression(node.condition)}) ${block(node.body)} else ${block(node.otherwise)}`;
    case 'try': {
      const handler = node.handler ? ` catch ${block(node.handler)}${node.rethrows ? ' and rethrow' : ''}` : '';
      return `try ${block(node.body)}${handler}${node.finalizer ? ` finally ${block(node.finalizer)}` : ''}`;
    }
    case 'remind':
      return [
        `const reply = ${expression(node.receive)};`,
        `repeat (${node.times}) until (await Promise.race([reply, ${expression(node.sleep)}])) ${block(node.body)}`,
        'await reply;',
      ].join('\n');
    case 'answer':
      return `if (request = await ${expression(node.request).replace('receive', 'request')}) ${block(node.body)} and reply;`;
    default:
      return `await ${expression(node)};`;
  }
}

function expression(node: Expression | AsyncFunction): string {
  switch (node.kind) {
    case 'function':
      return `async () => ${block(node.body)}`;
    case 'step':
      return call(
        node,
        [work(node)],
        [`attemptsMax: ${node.attemptsMax}`, node.compensates && 'compensate', ...(node.limits ?? [])],
      );
    case 'sleep':
      return call(node, [String(node.ms)], []);
    case 'receive':
      return call(node, [], [node.timeoutMs !== undefined && `timeoutMs: ${node.timeoutMs}`]);
    case 'child':
      return call(node, [`async (wf) => ${block(node.body)}`], [node.compensates && 'compensate']);
    default:
      return `${node.kind}([\n${indented(node.members.map((member) => `${expression(member)},`).join('\n'))}\n])`;
  }
}

function call(node: Call, parameters: readonly string[], options: readonly (string | false)[]): string {
  const set = [...options, node.cleanup && 'cleanup: true'].filter(Boolean);
  const all = [`'${node.name}'`, ...parameters, ...(set.length > 0 ? [`{ ${set.join(', ')} }`] : [])];
  return `wf.${node.kind}(${all.join(', ')})`;
}

function work({ durationMs, failures, retryDelayMs, ending, ignoresAbort }: Step): string {
  const retries = failures > 0 && `throws ${failures} times with a delay of ${retryDelayMs} ms`;
  return `<${[`takes ${durationMs} ms`, retries, ending, ignoresAbort && 'ignores its signal'].filter(Boolean).join(', ')}>`;
}

export function print({ body, restarts, isRedriven, afterUndone = 'keep', eventName, inputs }: Program): string {
  const sent = inputs.map(
    (input) =>
      `at ${input.atMs} ms: ${input.kind === 'cancel' ? 'cancel()' : `signal('${input.name}', '${input.value}')`}`,
  );
  const functions = [`async (wf) => ${block(body)}`, ...restarts.map((each) => `then it restarts: ${block(each)}`)];
  return [
    ...functions,
    ...sent,
    ...(eventName === undefined ? [] : [`the signals '${eventName}' are events, for wf.waitFor()`]),
    ...(isRedriven ? [`if it fails: redrive(), if necessary with ${afterUndone}`] : []),
  ].join('\n');
}
