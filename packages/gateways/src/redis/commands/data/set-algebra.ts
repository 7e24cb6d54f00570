/**
 * Union, intersection and difference, shared by sets and sorted sets. They work on snapshots, so they can be sliced.
 */
import { toBinary } from '../../data/keyspace.ts';
import { toClampedInteger } from '../../data/numbers.ts';
import type { Value } from '../../data/value.ts';
import { ErrorReply } from '../../resp/reply.ts';
import { COST_MAX, ELEMENT_WRITE, KEY_READ } from '../../work/cost.ts';
import { runSliced } from '../../work/run-sliced.ts';
import { SliceCounter, type Steps } from '../../work/steps.ts';
import { countedKeys } from '../arguments/counted-keys.ts';
import { type Command, type CommandContext, syntaxError } from '../command.ts';

export type SetOperation = 'union' | 'inter' | 'diff';

/** Returns the cost of an operation on inputs of these sizes, assuming the largest possible result. */
export function algebraCost(operation: SetOperation, sizes: readonly number[], isStored: boolean): number {
  const sum = sizes.reduce((a, b) => a + b);
  const result =
    operation === 'union' ? sum : operation === 'diff' ? sizes[0]! : sizes.reduce((a, b) => Math.min(a, b));
  return isStored ? result * ELEMENT_WRITE + reads(result) / 2 : reads(result);

  function reads(candidates: number): number {
    return operation === 'union' ? candidates : candidates * sizes.length;
  }
}

/** Reads the input keys, at one instant unless there are thousands. `checkType` throws for a wrong type. */
export function* loadInputs(
  keys: readonly Uint8Array[],
  { keyspace }: CommandContext,
  checkType: (value: Value) => unknown,
): Steps<Value[]> {
  const slice = new SliceCounter();
  const values: Value[] = [];
  for (const key of keys) {
    values.push(keyspace.read(toBinary(key)));
    checkType(values.at(-1)!);
    if (keys.length * KEY_READ > COST_MAX && slice.add(KEY_READ)) yield;
  }
  return values;
}

/** Returns a member's score, which is 1 in a plain set, or undefined if the member is absent. */
export function scoreIn(value: Value, member: string): number | undefined {
  if (value.type !== 'set') return value.score(member);
  return value.hasMember(member) ? 1 : undefined;
}

/**
 * Calls `visit` with each member of the result and the index of its input. A union visits a member once per input that
 * has it. The visit stops if `visit` returns false.
 */
export function* visitMembers(
  operation: SetOperation,
  values: readonly Value[],
  visit: (member: string, input: number) => unknown,
): Steps<void> {
  const slice = new SliceCounter();
  const smallest = (best: number, { cellCount }: Value, at: number): number =>
    cellCount < values[best]!.cellCount ? at : best;
  const inputs = operation === 'union' ? values.keys() : [operation === 'diff' ? 0 : values.reduce(smallest, 0)];
  for (const input of inputs) {
    const value = values[input]!;
    const others = operation === 'union' ? [] : values.filter((_, at) => at !== input);
    for (const member of value.elements(value.type === 'zset' ? 'zset' : 'set')) {
      const isInResult = others.every((other) => (scoreIn(other, member) !== undefined) === (operation === 'inter'));
      if (isInResult && visit(member, input) === false) return;
      if (slice.add(2 + others.length)) yield;
    }
    if (slice.add()) yield;
  }
}

/** Defines `SINTERCARD` or `ZINTERCARD`. */
export function intersectionSize(checkType: (value: Value) => unknown): Command {
  function* count(args: readonly Uint8Array[], context: CommandContext): Steps<number> {
    const { keys, rest } = countedKeys(args);
    if (rest.length !== 0 && (rest.length !== 2 || toBinary(rest[0]!).toUpperCase() !== 'LIMIT')) throw syntaxError();
    const limit = rest.length === 0 ? 0 : toClampedInteger(rest[1]!);
    if (limit < 0) throw new ErrorReply("ERR LIMIT can't be negative");
    let size = 0;
    yield* visitMembers('inter', yield* loadInputs(keys, context, checkType), () => ++size !== limit);
    return size;
  }
  return {
    arity: -3,
    isSliced: true,
    cost: (args, { sizeOf }) => algebraCost('inter', countedKeys(args).keys.map(sizeOf), false),
    run: (args, context) => runSliced(context, count(args, context)),
  };
}
