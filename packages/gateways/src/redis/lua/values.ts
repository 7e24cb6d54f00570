/** Coercions between Lua types, and conversions between Lua values and Redis replies. */
import { toBinary } from '../data/keyspace.ts';
import { formatNumber } from '../resp/format-number.ts';
import { Double, ErrorReply, NULL_ARRAY, type Reply, Status } from '../resp/reply.ts';
import { scriptError } from './lexer.ts';
import { numberToString, stringToNumber } from './numbers.ts';
import { type ScriptValue, Table } from './table.ts';

/** A table can contain itself, or the same table many times. */
const REPLY_DEPTH_MAX = 8;
const REPLY_ELEMENTS_MAX = 25_000;
const REPLY_BYTES_MAX = 32 * 1024 * 1024;
/** The fields with which a script asks for a RESP3 type. */
const TYPED_REPLIES = ['double', 'map', 'set', 'big_number', 'verbatim_string'];

export const isTruthy = (value: ScriptValue): boolean => value !== undefined && value !== false;

export const typeOf = (value: ScriptValue): string =>
  value === undefined ? 'nil' : value instanceof Table ? 'table' : typeof value;

/** Returns undefined if the value cannot be converted. */
export function toNumber(value: ScriptValue): number | undefined {
  if (typeof value === 'string') return stringToNumber(value);
  return typeof value === 'number' ? value : undefined;
}

export function expectNumber(value: ScriptValue, line: number): number {
  const number = toNumber(value);
  if (number === undefined) throw scriptError(line, `expected a number, got ${typeOf(value)}`);
  return number;
}

/** Truncates as C does. Beyond 32 bits, the result in Redis depends on the function and the processor. */
export function expectInteger(value: ScriptValue, line: number, bits: 32 | 64 = 32): number {
  const number = expectNumber(value, line);
  if (!(Math.abs(number) < 2 ** (bits - 1))) throw scriptError(line, `${number} does not fit in ${bits} bits`);
  return Math.trunc(number);
}

export function expectString(value: ScriptValue, line: number): string {
  if (typeof value === 'string') return value;
  if (typeof value !== 'number') throw scriptError(line, `expected a string or a number, got ${typeOf(value)}`);
  // Redis prints `nan` or `-nan`, depending on the processor and on how the value arose.
  if (Number.isNaN(value)) throw scriptError(line, 'NaN cannot be converted to a string');
  return numberToString(value);
}

export function expectTable(value: ScriptValue, line: number): Table {
  if (value instanceof Table) return value;
  throw scriptError(line, `expected a table, got ${typeOf(value)}`);
}

/** Converts an argument of `redis.call`. Unlike `tostring`, this keeps the full precision of a number. */
export const toArgument = (value: ScriptValue, line: number): string =>
  typeof value === 'number' && !Number.isNaN(value) ? formatNumber(value) : expectString(value, line);

/** Returns `{ok = text}` or `{err = text}`. */
export function statusTable(field: 'ok' | 'err', text: string): Table {
  const table = new Table();
  table.set(field, text);
  return table;
}

/** Converts the reply of a command for a script. As in Redis, a null reply becomes `false`. */
export function fromReply(reply: Reply): ScriptValue {
  if (reply === null || reply === NULL_ARRAY) return false;
  if (typeof reply === 'number' || typeof reply === 'string') return reply;
  if (typeof reply === 'boolean') return reply ? 1 : false;
  if (reply instanceof Uint8Array) return toBinary(reply);
  if (reply instanceof Double) return String(reply.value);
  if (reply instanceof Status) return statusTable('ok', reply.text);
  if (reply instanceof ErrorReply) return statusTable('err', reply.message);
  if (Array.isArray(reply)) return Table.of((reply as readonly Reply[]).map(fromReply));
  throw new ErrorReply('ERR this type of reply is not supported in scripts');
}

/** Converts the result of a script. As in Redis, numbers are truncated and an array ends at its first `nil`. */
export function toReply(result: ScriptValue): Reply {
  let [elements, bytes] = [0, 0];
  const counted = (text: string): string => {
    bytes += text.length;
    if (bytes > REPLY_BYTES_MAX) throw new ErrorReply('ERR the result of the script exceeds 32 MB');
    return text;
  };
  const convert = (value: ScriptValue, depth: number): Reply => {
    if (++elements > REPLY_ELEMENTS_MAX)
      throw new ErrorReply(`ERR the result of the script exceeds ${REPLY_ELEMENTS_MAX} elements`);
    if (value === undefined || typeof value === 'boolean') return value === true ? 1 : null;
    if (typeof value === 'string') return counted(value);
    if (typeof value === 'number') {
      if (!(Math.abs(value) < 2 ** 63))
        throw new ErrorReply(`ERR the script returned ${value}, which does not fit in 64 bits`);
      return Math.trunc(value);
    }
    const [error, status] = [value.get('err'), value.get('ok')];
    if (typeof error === 'string') return new ErrorReply(counted(error));
    if (typeof status === 'string') return new Status(counted(status));
    const typed = TYPED_REPLIES.find((field) => value.get(field) !== undefined);
    if (typed !== undefined)
      throw new ErrorReply(`ERR a script cannot return {${typed}=...}: return a string or an array`);
    if (depth === REPLY_DEPTH_MAX)
      throw new ErrorReply(`ERR the result of the script exceeds ${REPLY_DEPTH_MAX} levels`);
    return value.items.map((item) => convert(item, depth + 1));
  };
  return convert(result, 0);
}
