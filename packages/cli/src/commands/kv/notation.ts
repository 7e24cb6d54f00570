/**
 * Keys and values on the command line. Both are JSON, with objects such as `{"$bigint": "1"}` for the types that JSON
 * lacks. A key whose parts are all plain strings can also be written as a path: `accounts/ann`.
 */
import { inspect } from 'node:util';
import { decodeKey, formatKey, KvError, type KvKey, KvU64 } from '@quorate/cluster/kv';
import { InvalidArgumentError } from 'commander';
import { stripComments } from 'jsonc-parser';
import { checkArgument, parseStrictJson } from '../support/input.ts';
import { parseTime } from '../support/times.ts';

export { formatKey };

interface Tag {
  matches(value: unknown): boolean;
  format(value: never): unknown;
  parse(content: never): unknown;
}

function integerOf(text: string): bigint {
  if (/^-?\d+$/.test(text)) return BigInt(text);
  throw new Error(`${JSON.stringify(text)} is not an integer`);
}

function numberOf(text: string): unknown {
  const value = parseStrictJson(String(text));
  if (typeof value === 'number') return value;
  throw new Error(`${JSON.stringify(text)} is not a number`);
}

/**
 * A number counts milliseconds since the Unix epoch. Other text must be what `formatValue` prints, or have an offset.
 */
function dateOf(content: string | number): Date {
  const isPrinted = typeof content === 'number' || new Date(content).toJSON() === content;
  const date = isPrinted ? new Date(content) : parseTime(content);
  if (date !== undefined) return date;
  throw new Error(`${JSON.stringify(content)} is not a time such as 2027-01-05T10:00Z`);
}

const TAGS: Readonly<Record<string, Tag>> = {
  $bigint: { matches: (value) => typeof value === 'bigint', format: String, parse: integerOf },
  $number: {
    matches: (value) => typeof value === 'number' && (!Number.isFinite(value) || Object.is(value, -0)),
    format: inspect,
    parse: (text: string) => (/^(NaN|-?Infinity)$/.test(text) ? Number(text) : numberOf(text)),
  },
  $u64: {
    matches: (value) => value instanceof KvU64,
    format: String,
    parse: (text: string) => new KvU64(integerOf(text)),
  },
  $bytes: {
    matches: (value) => value instanceof Uint8Array,
    format: (bytes: Uint8Array) => bytes.toBase64(),
    parse: (text: string) => Uint8Array.fromBase64(text, { alphabet: /[-_]/.test(text) ? 'base64url' : 'base64' }),
  },
  $date: {
    matches: (value) => value instanceof Date,
    format: (date: Date) => date.toJSON(),
    parse: dateOf,
  },
  $map: {
    matches: (value) => value instanceof Map,
    format: (map: Map<unknown, unknown>) => [...map],
    parse: (pairs: []) => new Map(pairs),
  },
  $set: {
    matches: (value) => value instanceof Set,
    format: (set: Set<unknown>) => [...set],
    parse: (items: []) => new Set(items),
  },
};

/**
 * Formats a value as one line of JSON. What cannot be read back, such as an error or a cycle, becomes a description.
 */
export function formatValue(value: unknown): string {
  function replace(this: Record<string, unknown>, name: string): unknown {
    const each = this[name];
    for (const [tag, { matches, format }] of Object.entries(TAGS))
      if (matches(each)) return { [tag]: format(each as never) };
    const isJson =
      typeof each !== 'object'
        ? each !== undefined
        : each === null || Array.isArray(each) || Object.getPrototypeOf(each) === Object.prototype;
    return isJson ? each : { $other: inspect(each) };
  }
  try {
    return JSON.stringify(value, replace);
  } catch {
    return JSON.stringify({ $other: inspect(value, { breakLength: Infinity }) });
  }
}

/** Formats a key from a report, which is in hexadecimal. A boundary between ranges need not be a whole key. */
export function formatEncodedKey(hex: string): string {
  try {
    return formatKey(decodeKey(Buffer.from(hex, 'hex')));
  } catch (error) {
    if (!(error instanceof KvError)) throw error;
    return `0x${hex}`;
  }
}

function parseJson(text: string): unknown {
  return parseStrictJson(text, (value) => {
    const [only, ...others] = typeof value === 'object' && value !== null ? Object.entries(value) : [];
    return only !== undefined && others.length === 0 && Object.hasOwn(TAGS, only[0])
      ? TAGS[only[0]]!.parse(only[1] as never)
      : value;
  });
}

export function parseKey(text: string): KvKey {
  if (!checkArgument('the key', text).startsWith('[')) {
    const parts = text.replace(/\/$/, '').split('/');
    if (!parts.includes('')) return parts;
    throw new InvalidArgumentError('a key must be a path such as accounts/ann, or a JSON array such as ["users",1]');
  }
  try {
    return parseJson(text) as KvKey;
  } catch (error) {
    throw new InvalidArgumentError(`the key is not a valid JSON array: ${(error as Error).message}`);
  }
}

/** An empty value is usually an unset variable, or the output of a command that has failed. */
const mayBeJson = (text: string): boolean =>
  text.trim() === '' || /^\s*["[{]/.test(stripComments(text.replace(/^(\s*#.*\n)+/, '')));

/** Text that does not look like JSON is a string. */
export function parseValue(text: string): unknown {
  try {
    return parseJson(text);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    if (!mayBeJson(text)) return text;
    throw new InvalidArgumentError(
      `the value is not valid JSON (${(error as Error).message}); to store it as text, pass --string`,
    );
  }
}
