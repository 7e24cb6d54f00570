import { InvariantError, isPlain } from '../base/index.ts';
import type { Codec } from './crdt.ts';

/** What `JSON` can hold without losing anything. */
export type Json = string | number | boolean | null | readonly Json[] | { readonly [name: string]: Json | undefined };

/** `JSON.stringify` runs out of stack at some 2,200, and sooner wherever a value is encoded again. */
const DEPTH_MAX = 1500;

/** A frozen copy, so that nobody changes a value behind the back of those who share it. Throws for what would not arrive as it is. `where` it stands, in the error. */
export function frozenJson(value: unknown, where: string): Json {
  return copied(value, where, 0);
}

function copied(value: unknown, where: string, depth: number): Json {
  if (value === null || typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value))
    return value as Json;
  if (depth === DEPTH_MAX) throw new RangeError(`a value must not contain itself, nor be more than ${DEPTH_MAX} deep`);
  // A hole arrives as null.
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
  throw new TypeError(`${where} must be what JSON can hold, not ${found}`);
}

/** Anything that JSON can hold, as its text. */
export const jsonCodec: Codec<Json> = {
  write: (value, writer) => writer.text(JSON.stringify(value)),
  read: (reader) => parseFrozen(reader.text()),
  keep: (value) => frozenJson(value, 'a value'),
};

/** Without recursion: what one process could write, another must be able to read, however much of its stack is left. Throws `InvariantError` for what is no JSON. */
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
