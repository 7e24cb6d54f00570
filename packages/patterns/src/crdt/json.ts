import { InvariantError, isPlain } from '../base/index.ts';
import type { Codec } from './crdt.ts';

/** A value that JSON represents without loss. */
export type Json = string | number | boolean | null | readonly Json[] | { readonly [name: string]: Json | undefined };

/**
 * `JSON.stringify` overflows the stack at a depth of about 2,200, and earlier when it is called from deep in the stack.
 */
const DEPTH_MAX = 1500;
/** On Node.js 26, `JSON.stringify` can end the process for a longer string. */
const STRING_LENGTH_MAX = 100_000_000;

/**
 * Returns a deeply frozen copy of a value, which is safe to share. Throws if the value would not survive a JSON round
 * trip. `where` names the value in the error message.
 */
export function frozenJson(value: unknown, where: string): Json {
  return copied(value, where, 0);
}

function copied(value: unknown, where: string, depth: number): Json {
  if (typeof value === 'string' && value.length > STRING_LENGTH_MAX)
    throw new RangeError(`${where} is a string of more than ${STRING_LENGTH_MAX} characters: split it`);
  if (value === null || typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value))
    return value as Json;
  if (depth === DEPTH_MAX)
    throw new RangeError(`a value must not contain itself or be nested more than ${DEPTH_MAX} levels deep`);
  // JSON encodes an array hole as null.
  if (Array.isArray(value))
    return Object.freeze(
      Array.from(value, (each, at) => (at in value ? copied(each, `${where}[${at}]`, depth + 1) : null)),
    );
  if (isPlain(value)) {
    const known = Object.entries(value).filter(([, each]) => each !== undefined);
    return Object.freeze(
      Object.fromEntries(known.map(([name, each]) => [name, copied(each, `${where}.${name}`, depth + 1)])),
    );
  }
  const text = typeof value === 'bigint' ? `${value}n` : value;
  const found = typeof value === 'object' ? `a ${value.constructor?.name}` : String(text);
  throw new TypeError(`${where} must be representable as JSON, not ${found}`);
}

/** Encodes any JSON value as JSON text. */
export const jsonCodec: Codec<Json> = {
  write: (value, writer) => writer.text(JSON.stringify(value)),
  read: (reader) => parseFrozen(reader.text()),
  keep: (value) => frozenJson(value, 'a value'),
};

/**
 * Parses JSON and deeply freezes the result. Throws `InvariantError` for invalid JSON.
 *
 * Does not recurse, so any value that one process wrote can be read regardless of the remaining stack space.
 */
export function parseFrozen(text: string): Json {
  const all = [parsed(text)];
  for (const value of all) {
    if (typeof value !== 'object' || value === null) frozenJson(value, 'a value');
    else for (const part of Object.values(Object.freeze(value))) all.push(part);
  }
  return all[0] as Json;
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw new InvariantError('a value must be JSON');
  }
}
