/** The functions that scripts can call, apart from `redis.call` and `redis.pcall`. */
import { ErrorReply } from '../resp/reply.ts';
import type { Budget } from './budget.ts';
import { scriptError } from './lexer.ts';
import { stringToInteger } from './numbers.ts';
import { type ScriptValue, Table } from './table.ts';
import { expectInteger, expectNumber, expectString, expectTable, statusTable, toNumber, typeOf } from './values.ts';

/** A Lua function can return any number of values. */
type LibraryFunction = (args: readonly ScriptValue[], line: number, budget: Budget) => ScriptValue[];

/** The size of Lua's C stack, which limits the results of `unpack` in Redis. */
const STACK_SLOTS = 8000;

const numeric =
  (compute: (value: number) => number): LibraryFunction =>
  ([value], line, budget) => [compute(expectNumber(budget.scan(value), line))];

/** Defines `math.min` or `math.max`. Comparisons with NaN are false, so NaN wins only as the first argument. */
const extreme =
  (beats: (value: number, best: number) => boolean): LibraryFunction =>
  ([first, ...others], line, budget) => [
    [first, ...others]
      .map((value) => expectNumber(budget.scan(value), line))
      .reduce((best, value) => (beats(value, best) ? value : best)),
  ];

/** Defines `string.lower` or `string.upper`, which convert only the 26 letters from `first` on. */
const changeCase =
  (first: string): LibraryFunction =>
  ([text], line, budget) => {
    const bytes = Buffer.from(budget.scan(expectString(text, line)), 'latin1');
    const from = first.charCodeAt(0);
    for (let at = 0; at < bytes.length; at++) if (bytes[at]! >= from && bytes[at]! < from + 26) bytes[at]! ^= 0x20;
    return [bytes.toString('latin1')];
  };

/** Returns the first argument, which may be `nil` but must be present. */
function required(args: readonly ScriptValue[], line: number): ScriptValue {
  if (args.length === 0) throw scriptError(line, 'bad argument #1 (value expected)');
  return args[0];
}

const tonumber: LibraryFunction = (args, line, budget) => {
  const value = budget.scan(required(args, line));
  const base = expectInteger(budget.scan(args[1]) ?? 10, line);
  if (base === 10) return [toNumber(value)];
  if (base < 2 || base > 36) throw scriptError(line, 'base out of range');
  return [stringToInteger(expectString(value, line), base)];
};

const tostring: LibraryFunction = (args, line) => {
  const value = required(args, line);
  // Redis returns its memory address.
  if (value instanceof Table) throw scriptError(line, 'a table cannot be converted to a string');
  return [value === undefined || typeof value === 'boolean' ? String(value ?? 'nil') : expectString(value, line)];
};

const error: LibraryFunction = ([value], line) => {
  const message = value instanceof Table ? value.get('err') : `ERR ${expectString(value, line)}`;
  throw new ErrorReply(typeof message === 'string' ? message : 'ERR the script has failed');
};

const unpack: LibraryFunction = (args, line, budget) => {
  const table = expectTable(args[0], line);
  const first = expectInteger(budget.scan(args[1]) ?? 1, line);
  const length = expectInteger(budget.scan(args[2]) ?? table.length, line) - first + 1;
  if (length + args.length > STACK_SLOTS) throw scriptError(line, 'too many results to unpack');
  budget.spendEntries(length);
  return Array.from({ length }, (_, at) => table.get(first + at));
};

/** Positions count from 1, or from the end if negative. */
const substring: LibraryFunction = ([value, first, last], line, budget) => {
  const text = expectString(value, line);
  const [from, to] = [expectInteger(budget.scan(first), line, 64), expectInteger(budget.scan(last) ?? -1, line, 64)];
  const start = Math.max(0, from < 0 ? text.length + from : from - 1);
  return [text.slice(start, to < 0 ? Math.max(0, text.length + to + 1) : to)];
};

const insert: LibraryFunction = ([target, ...rest], line, budget) => {
  if (rest.length < 1 || rest.length > 2) throw scriptError(line, "wrong number of arguments to 'insert'");
  const table = expectTable(target, line);
  const end = table.length + 1;
  const position = rest.length === 1 ? end : expectInteger(budget.scan(rest[0]), line);
  if (position < 1) throw scriptError(line, "the position for 'insert' must be at least 1");
  budget.spendEntries(end - position);
  for (let at = end; at > position; at--) table.set(at, table.get(at - 1));
  table.set(position, rest.at(-1));
  return [];
};

/** Defines `redis.error_reply` or `redis.status_reply`. Like Redis, it returns an error table for bad arguments. */
const reply =
  (make: (text: string) => Table): LibraryFunction =>
  ([text, ...extra], _line, budget) => [
    typeof text === 'string' && extra.length === 0
      ? make(budget.scan(text))
      : statusTable('err', 'ERR wrong number or type of arguments'),
  ];

/** The first word of an error is its code, so a single word gets one. */
const withCode = (message: string): string => (message.includes(' ') ? message : `ERR ${message}`);

export const library: ReadonlyMap<string, LibraryFunction> = new Map<string, LibraryFunction>([
  ['tonumber', tonumber],
  ['tostring', tostring],
  ['type', (args, line) => [typeOf(required(args, line))]],
  ['error', error],
  ['unpack', unpack],
  // Not in Lua 5.1, but release 0.1 accepted it.
  ['table.unpack', unpack],
  ['table.insert', insert],
  ['math.floor', numeric(Math.floor)],
  ['math.ceil', numeric(Math.ceil)],
  ['math.abs', numeric(Math.abs)],
  ['math.min', extreme((value, best) => value < best)],
  ['math.max', extreme((value, best) => value > best)],
  ['string.len', ([text], line) => [expectString(text, line).length]],
  ['string.lower', changeCase('A')],
  ['string.upper', changeCase('a')],
  ['string.sub', substring],
  ['redis.error_reply', reply((text) => statusTable('err', withCode(text.replace(/^-/, ''))))],
  ['redis.status_reply', reply((text) => statusTable('ok', text))],
  // Applications may not write to the node's log.
  ['redis.log', () => []],
  // Scripts are always replicated by their effects.
  ['redis.replicate_commands', () => [true]],
]);
