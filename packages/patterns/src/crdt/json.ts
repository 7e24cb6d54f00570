import { InvariantError, isPlain } from '../base/index.ts';
import type { Codec } from './crdt.ts';

/** What `JSON` can hold without losing anything. */
export type Json = string | number | boolean | null | readonly Json[] | { readonly [name: string]: Json | undefined };

/** A frozen copy, so that nobody changes a value behind the back of those who share it. Throws for what would not arrive as it is. `where` it stands, in the error. */
export function frozenJson(value: unknown, where: string): Json {
  if (value === null || typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value))
    return value as Json;
  // A hole arrives as null.
  if (Array.isArray(value))
    return Object.freeze(Array.from(value, (each, at) => (at in value ? frozenJson(each, `${where}[${at}]`) : null)));
  if (isPlain(value)) {
    const known = Object.entries(value).filter(([, each]) => each !== undefined);
    return Object.freeze(Object.fromEntries(known.map(([name, each]) => [name, frozenJson(each, `${where}.${name}`)])));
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
