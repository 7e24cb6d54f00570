/** Reduces a program to a smaller one that still fails. */
import type { AsyncFunction, Block, Expression, Program, Statement } from './program.fixture.ts';

function* smallerBlocks(block: Block): Generator<Block> {
  for (const [index, node] of block.entries())
    for (const replacement of replacements(node)) {
      const smaller = block.toSpliced(index, 1, ...replacement);
      if (smaller.length > 0 && smaller[0]!.kind !== 'throw') yield smaller;
    }
}

function* replacements(node: Statement): Generator<Block> {
  yield [];
  if ('body' in node) yield node.body;
  switch (node.kind) {
    case 'throw':
    case 'answer':
      return;
    case 'if':
      yield [node.condition, ...node.body];
      yield [node.condition, ...node.otherwise];
      return;
    case 'try':
      if (node.handler && node.finalizer) yield [{ ...node, finalizer: undefined }];
      if (node.handler?.length) yield [{ ...node, handler: [] }];
      for (const part of ['body', 'handler', 'finalizer'] as const)
        for (const smaller of smallerBlocks(node[part] ?? [])) yield [{ ...node, [part]: smaller }];
      return;
    case 'loop':
    case 'remind':
      if (node.times > 1) yield [{ ...node, times: node.times - 1 }];
      for (const body of smallerBlocks(node.body)) yield [{ ...node, body }];
      return;
    default:
      if ('members' in node) for (const each of node.members) yield each.kind === 'function' ? each.body : [each];
      for (const smaller of smallerMembers(node)) yield [smaller];
  }
}

function* smallerMembers<Node extends Expression | AsyncFunction>(node: Node): Generator<Node> {
  if ('cleanup' in node && node.cleanup) yield { ...node, cleanup: false };
  if ('compensates' in node && node.compensates) yield { ...node, compensates: false };
  if (node.kind === 'step' && node.failures > 0) yield { ...node, failures: 0 };
  if ('body' in node) for (const body of smallerBlocks(node.body)) yield { ...node, body };
  if (!('members' in node)) return;
  for (const [index, member] of node.members.entries()) {
    if (node.members.length > 2) yield { ...node, members: node.members.toSpliced(index, 1) };
    for (const smaller of smallerMembers(member)) yield { ...node, members: node.members.with(index, smaller) };
  }
}

function* smallerPrograms(program: Program): Generator<Program> {
  const { body, restarts, inputs } = program;
  if (restarts.length > 0) yield { ...program, restarts: restarts.slice(0, -1) };
  for (const smaller of smallerBlocks(body)) yield { ...program, body: smaller };
  for (const [index, block] of restarts.entries())
    for (const smaller of smallerBlocks(block)) yield { ...program, restarts: restarts.with(index, smaller) };
  for (const index of inputs.keys()) yield { ...program, inputs: inputs.toSpliced(index, 1) };
}

export async function reduce(program: Program, fails: (program: Program) => Promise<boolean>): Promise<Program> {
  for (const smaller of smallerPrograms(program)) if (await fails(smaller)) return reduce(smaller, fails);
  return program;
}
