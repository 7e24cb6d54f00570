/** The functions that scripts have, besides those that ask Redis. */
import { ErrorReply } from '../resp/reply.ts';
import { scriptError } from './lexer.ts';
import { named, numberIn, type ScriptValue, Table, textIn, toNumber, typeOf } from './values.ts';

type CoreAccess = (args: readonly ScriptValue[], line: number) => ScriptValue;

const ofNumber =
  (compute: (number: number) => number): CoreAccess =>
  ([number], line) =>
    compute(numberIn(number, line));

/** Nothing beats NaN, nor does that beat anything. */
const firstUnless =
  (beats: (number: number, best: number) => boolean): CoreAccess =>
  ([first, ...others], line) =>
    others
      .map((arg) => numberIn(arg, line))
      .reduce((best, number) => (beats(number, best) ? number : best), numberIn(first, line));

export function tableIn(value: ScriptValue, line: number): Table {
  if (value instanceof Table) return value;
  throw scriptError(line, `expected a table, got ${typeOf(value)}`);
}

export const library: ReadonlyMap<string, CoreAccess> = new Map<string, CoreAccess>([
  [
    'tonumber',
    ([value, base = 10], line) =>
      numberIn(base, line) === 10 ? toNumber(value) : inBase(textIn(value, line), numberIn(base, line), line),
  ],
  [
    'tostring',
    ([value], line) =>
      value instanceof Table
        ? 'table'
        : typeof value === 'boolean' || value === undefined
          ? String(value ?? 'nil')
          : textIn(value, line),
  ],
  ['type', ([value]) => typeOf(value)],
  [
    'error',
    ([value], line) => {
      const own = value instanceof Table ? value.get('err') : `ERR ${textIn(value, line)}`;
      throw new ErrorReply(typeof own === 'string' ? own : 'ERR the script has failed');
    },
  ],
  ['math.floor', ofNumber(Math.floor)],
  ['math.ceil', ofNumber(Math.ceil)],
  ['math.abs', ofNumber(Math.abs)],
  ['math.min', firstUnless((number, least) => number < least)],
  ['math.max', firstUnless((number, most) => number > most)],
  ['string.len', ([text], line) => textIn(text, line).length],
  ['string.lower', ([text], line) => textIn(text, line).replace(/[A-Z]+/g, (word) => word.toLowerCase())],
  ['string.upper', ([text], line) => textIn(text, line).replace(/[a-z]+/g, (word) => word.toUpperCase())],
  ['string.sub', ([text, from, to], line) => part(textIn(text, line), numberIn(from, line), numberIn(to ?? -1, line))],
  [
    'table.insert',
    ([table, ...rest], line) => {
      if (rest.length < 1 || rest.length > 2) throw scriptError(line, "wrong number of arguments to 'insert'");
      const held = tableIn(table, line);
      const end = lengthOf(held) + 1;
      const place = rest.length === 1 ? end : numberIn(rest[0], line);
      if (!Number.isInteger(place) || place < 1) throw scriptError(line, "'insert' needs a position from 1 on");
      for (let at = end; at > place; at--) held.set(at, held.get(at - 1));
      held.set(place, rest.at(-1));
      return undefined;
    },
  ],
  ['redis.error_reply', ([text], line) => named('err', withCode(textIn(text, line).replace(/^-/, '')))],
  ['redis.status_reply', ([text], line) => named('ok', textIn(text, line))],
  // The node's log is not for applications.
  ['redis.log', () => undefined],
  // What a script changes goes to others as what has come of it, and never otherwise.
  ['redis.replicate_commands', () => true],
]);

/** Of several words the first is the code. */
const withCode = (error: string): string => (error.includes(' ') ? error : `ERR ${error}`);

/** Undefined when it is no such number. */
function inBase(text: string, base: number, line: number): number | undefined {
  if (!Number.isInteger(base) || base < 2 || base > 36) throw scriptError(line, 'base out of range');
  const digits = text.trim().replace(base === 16 ? /^0x/i : /^/, '');
  const isNumber = digits !== '' && [...digits].every((digit) => Number.parseInt(digit, 36) < base);
  return isNumber ? Number.parseInt(digits, base) : undefined;
}

/** Without looking at each item: tables grow by one at a time. With nils between its items, as Lua 5.1 finds it for a table that was written with them. */
export function lengthOf(table: Table): number {
  const has = (place: number): boolean => table.get(place) !== undefined;
  const { places } = table;
  let [there, missing] = places > 0 && !has(places) ? [0, places] : [places, places + 1];
  // A script may fill the powers of two alone.
  while (has(missing) && missing <= places + table.entries.size) [there, missing] = [missing, 2 * missing];
  while (missing - there > 1) {
    const middle = Math.floor((there + missing) / 2);
    if (has(middle)) there = middle;
    else missing = middle;
  }
  return there;
}

/** Counted from 1, or from the end when below 0. */
function part(text: string, first: number, last: number): string {
  const [from, to] = [Math.trunc(first), Math.trunc(last)];
  const start = from < 0 ? Math.max(0, text.length + from) : Math.max(0, from - 1);
  return text.slice(start, to < 0 ? Math.max(0, text.length + to + 1) : to);
}
