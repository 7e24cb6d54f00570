/** What a script computes with. Texts are their bytes, one character each. */
import { toBinary } from '../data/keyspace.ts';
import { Double, ErrorReply, NULL_ARRAY, type Reply, Status } from '../resp/reply.ts';
import { scriptError } from './lexer.ts';

export type ScriptValue = string | number | boolean | undefined | Table;

export class Table {
  readonly entries: Map<string | number | boolean | Table, ScriptValue> = new Map();
  /** How many places it was made with, nils included. */
  places = 0;

  static of(items: readonly ScriptValue[]): Table {
    const table = new Table();
    for (const [at, item] of items.entries()) table.set(at + 1, item);
    return table;
  }

  get(key: ScriptValue): ScriptValue {
    return key === undefined ? undefined : this.entries.get(key);
  }

  set(key: string | number | boolean | Table, value: ScriptValue): void {
    if (value === undefined) this.entries.delete(key);
    else this.entries.set(key, value);
  }

  /** Those from 1 on, up to the first that is missing. */
  get items(): ScriptValue[] {
    const items: ScriptValue[] = [];
    for (let value = this.get(1); value !== undefined; value = this.get(items.length + 1)) items.push(value);
    return items;
  }
}

export const isTrue = (value: ScriptValue): boolean => value !== undefined && value !== false;

export const typeOf = (value: ScriptValue): string =>
  value === undefined ? 'nil' : value instanceof Table ? 'table' : typeof value;

/** Undefined when it is none. */
export function toNumber(value: ScriptValue): number | undefined {
  if (typeof value === 'number') return value;
  if (value === 'inf' || value === '+inf') return Number.POSITIVE_INFINITY;
  if (value === '-inf') return Number.NEGATIVE_INFINITY;
  if (typeof value !== 'string' || !/^\s*[-+]?(\d+(\.\d*)?(e[-+]?\d+)?|\.\d+(e[-+]?\d+)?|0x[\da-f]+)\s*$/i.test(value))
    return undefined;
  // JavaScript knows no sign before `0x`.
  return (/^\s*-/.test(value) ? -1 : 1) * Number(value.replace(/^\s*[-+]/, ''));
}

export function numberIn(value: ScriptValue, line: number): number {
  const number = toNumber(value);
  if (number === undefined) throw scriptError(line, `expected a number, got ${typeOf(value)}`);
  return number;
}

export function textIn(value: ScriptValue, line: number): string {
  if (typeof value === 'string') return value;
  if (typeof value !== 'number') throw scriptError(line, `expected a text or a number, got ${typeOf(value)}`);
  if (Math.abs(value) === Number.POSITIVE_INFINITY) return value > 0 ? 'inf' : '-inf';
  return Number.isSafeInteger(value) ? String(value) : String(Number(value.toPrecision(14)));
}

/** As Redis shows its answers to scripts: nothing is `false`. */
export function fromReply(reply: Reply): ScriptValue {
  if (reply === null || reply === NULL_ARRAY) return false;
  if (typeof reply === 'number' || typeof reply === 'string') return reply;
  if (typeof reply === 'boolean') return reply ? 1 : false;
  if (reply instanceof Uint8Array) return toBinary(reply);
  if (reply instanceof Double) return String(reply.value);
  if (reply instanceof Status) return named('ok', reply.text);
  if (reply instanceof ErrorReply) return named('err', reply.message);
  if (Array.isArray(reply)) return Table.of((reply as readonly Reply[]).map(fromReply));
  throw new ErrorReply('ERR scripts cannot read this answer');
}

export function named(name: 'ok' | 'err', text: string): Table {
  const table = new Table();
  table.set(name, text);
  return table;
}

/** As Redis answers what a script returns: numbers lose their fraction, and a list ends where something is missing. */
export function toReply(value: ScriptValue, depth: number = 0): Reply {
  if (value === undefined || value === false) return null;
  if (value === true) return 1;
  if (typeof value === 'number') {
    if (!(Math.abs(value) < 2 ** 63))
      throw new ErrorReply(`ERR the script answers with ${value}, which is no integer of 64 bits`);
    return Math.trunc(value);
  }
  if (typeof value === 'string') return value;
  const [fault, status] = [value.get('err'), value.get('ok')];
  if (typeof fault === 'string') return new ErrorReply(fault);
  if (typeof status === 'string') return new Status(status);
  const typed = ['double', 'map', 'set'].find((kind) => value.get(kind) !== undefined);
  if (typed !== undefined)
    throw new ErrorReply(`ERR a script cannot answer with {${typed}=...} here: give a text or a list`);
  if (depth === DEPTH_MAX) throw new ErrorReply('ERR the script answers with lists in lists in lists, too many');
  return value.items.map((item) => toReply(item, depth + 1));
}

/** A table may hold itself. */
const DEPTH_MAX = 8;
