/** Splits commands with very many arguments, and very large removals, into batches. A split command is not atomic. */
import type { Command, CommandContext } from '../commands/command.ts';
import type { ValueEdit } from '../data/value-edit.ts';
import type { Reply } from '../resp/reply.ts';
import { COST_MAX, ELEMENT_WRITE, KEY_WRITE } from './cost.ts';
import { runSliced } from './run-sliced.ts';
import { forEachSliced, READS_PER_SLICE, type Steps, WRITES_PER_SLICE } from './steps.ts';

export interface Batching {
  /** The number of leading arguments that each batch repeats. Default: 1, the key. */
  readonly prefix?: number | ((args: readonly Uint8Array[]) => number);
  /** The number of arguments per item. Default: 1. */
  readonly width?: number;
  /** The cost of one item. */
  readonly weight: number;
  /** How the replies of the batches are combined. */
  readonly combine: 'sum' | 'last' | 'concat';
  /** Called with the first argument of every item before any batch runs. It throws if that is invalid. */
  readonly validate?: (arg: Uint8Array) => unknown;
}

/** Makes a variadic command run in batches when its items cost more than `COST_MAX`. */
export function batched(batching: Batching, command: Command): Command {
  const { prefix = 1, width = 1, weight } = batching;
  const prefixOf = typeof prefix === 'number' ? () => prefix : prefix;
  const countOf = (args: readonly Uint8Array[]): number => (args.length - prefixOf(args)) / width;
  return {
    ...command,
    isSliced: true,
    // Without a prefix the items are keys, which every command is charged for. A key's cost includes one element.
    cost: (args) => (prefix === 0 ? 0 : (countOf(args) - 1) * weight),
    run: (args, context) => {
      const count = countOf(args);
      // An incomplete item is an error that the command reports itself.
      if (count * weight <= COST_MAX || !Number.isInteger(count)) return command.run(args, context);
      return runSliced(context, runBatches(batching, command, args, prefixOf(args), context));
    },
  };
}

function* runBatches(
  { width = 1, weight, combine, validate }: Batching,
  command: Command,
  args: readonly Uint8Array[],
  prefix: number,
  context: CommandContext,
): Steps<Reply> {
  if (validate !== undefined)
    yield* forEachSliced(args.keys(), (at) => at >= prefix && (at - prefix) % width === 0 && validate(args[at]!));
  const size = width * Math.floor(READS_PER_SLICE / weight);
  const items: Reply[] = [];
  let result: Reply = 0;
  for (let at = prefix; at < args.length; at += size) {
    const batch = [...args.slice(0, prefix), ...args.slice(at, at + size)];
    yield Promise.resolve(command.run(batch, context)).then((reply) => {
      if (combine === 'concat') items.push(...(reply as readonly Reply[]));
      else result = combine === 'sum' ? (result as number) + (reply as number) : (reply ?? null);
    });
  }
  return combine === 'concat' ? items : result;
}

/**
 * Removes elements from a key, atomically if their number allows it. `remove` returns false for an element that another
 * client has changed or removed in the meantime. Returns the number removed.
 */
export function* removeElements<T>(
  { keyspace }: CommandContext,
  key: string,
  elements: readonly T[],
  remove: (edit: ValueEdit, element: T) => boolean,
): Steps<Promise<number>> {
  const size = elements.length * ELEMENT_WRITE <= COST_MAX + KEY_WRITE ? elements.length : WRITES_PER_SLICE;
  let removed = 0;
  for (let at = 0; ; at += size) {
    const written = keyspace.edit(key, (edit) => {
      for (const element of elements.slice(at, at + size)) removed += Number(remove(edit, element));
      return removed;
    });
    if (at + size >= elements.length) return written;
    yield written;
  }
}
