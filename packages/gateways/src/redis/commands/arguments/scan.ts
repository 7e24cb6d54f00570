/** The `SCAN` family: a cursor is a place in the order of hashes, which is the same on all nodes and stays right while keys come and go. */
import { globOf } from '../../data/glob.ts';
import { type Keyspace, nameOf } from '../../data/keyspace.ts';
import { clampedOf } from '../../data/numbers.ts';
import type { TypeName } from '../../data/type-tags.ts';
import type { Value } from '../../data/value.ts';
import { Refusal, type Reply } from '../../resp/reply.ts';
import { syntaxError } from '../command.ts';
import { scanPattern } from '../key-specs.ts';

interface ScanOptions {
  readonly place: number;
  readonly count: number;
  readonly matches: (name: string) => boolean;
  readonly type: string | undefined;
  readonly namesOnly: boolean;
}

export function scanOptions(cursor: Uint8Array, options: readonly Uint8Array[]): ScanOptions {
  const place = Number(nameOf(cursor));
  if (!Number.isInteger(place) || place < 0) throw new Refusal('ERR invalid cursor');
  const matches = globOf(scanPattern(options.map(nameOf)));
  const found = { place, count: 10, matches, type: undefined, namesOnly: false };
  const given: { -readonly [K in keyof ScanOptions]: ScanOptions[K] } = found;
  for (let at = 0; at < options.length; at += 2) {
    const [option, value] = [nameOf(options[at]!).toUpperCase(), options[at + 1]];
    if (option === 'NOVALUES') {
      given.namesOnly = true;
      at -= 1;
      continue;
    }
    if (value === undefined) throw syntaxError();
    if (option === 'COUNT') given.count = clampedOf(value);
    else if (option === 'TYPE') given.type = nameOf(value).toLowerCase();
    else if (option !== 'MATCH') throw syntaxError();
  }
  if (given.count < 1) throw syntaxError();
  return given;
}

/** What is in one key, as `shown`. */
export function scanInside(
  [key, cursor, ...options]: readonly Uint8Array[],
  keyspace: Keyspace,
  type: Exclude<TypeName, 'string' | 'list'>,
  shown: (value: Value, name: string) => readonly Reply[],
): Reply {
  const { place, count, matches, namesOnly } = scanOptions(cursor!, options);
  const value = keyspace.read(nameOf(key!));
  const { keys, next } = value.page(type, place, count);
  const found = keys.filter(matches);
  return [String(next), namesOnly ? found : found.flatMap((name) => shown(value, name))];
}
