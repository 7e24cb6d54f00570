/**
 * The `SCAN` family. A cursor is a position in hash order, so it is valid on every node and across concurrent writes.
 */
import { compileGlob } from '../../data/glob.ts';
import { type Keyspace, toBinary } from '../../data/keyspace.ts';
import { toClampedInteger } from '../../data/numbers.ts';
import type { TypeName } from '../../data/type-tags.ts';
import type { Value } from '../../data/value.ts';
import { ErrorReply, type Reply } from '../../resp/reply.ts';
import { type Command, syntaxError } from '../command.ts';
import { scanPattern } from '../key-specs.ts';

/** `COUNT` is only a hint, so a larger one just yields more pages. */
const COUNT_MAX = 2000;

interface ScanOptions {
  readonly position: number;
  readonly count: number;
  readonly matches: (name: string) => boolean;
  readonly type: string | undefined;
  readonly namesOnly: boolean;
}

export function scanOptions(cursor: Uint8Array, options: readonly Uint8Array[]): ScanOptions {
  const position = Number(toBinary(cursor));
  if (!Number.isInteger(position) || position < 0) throw new ErrorReply('ERR invalid cursor');
  const matches = compileGlob(scanPattern(options.map(toBinary)));
  const found = { position, count: 10, matches, type: undefined, namesOnly: false };
  const given: { -readonly [K in keyof ScanOptions]: ScanOptions[K] } = found;
  for (let at = 0; at < options.length; at += 2) {
    const [option, value] = [toBinary(options[at]!).toUpperCase(), options[at + 1]];
    if (option === 'NOVALUES') {
      given.namesOnly = true;
      at -= 1;
      continue;
    }
    if (value === undefined) throw syntaxError();
    if (option === 'COUNT') given.count = Math.min(COUNT_MAX, toClampedInteger(value));
    else if (option === 'TYPE') given.type = toBinary(value).toLowerCase();
    else if (option !== 'MATCH') throw syntaxError();
  }
  if (given.count < 1) throw syntaxError();
  return given;
}

export const scanCost: NonNullable<Command['cost']> = ([, cursor, ...options]) => scanOptions(cursor!, options).count;

/** Scans the elements of one key, and converts each to replies with `format`. */
export function scanCollection(
  [key, cursor, ...options]: readonly Uint8Array[],
  keyspace: Keyspace,
  type: Exclude<TypeName, 'string' | 'list'>,
  format: (value: Value, name: string) => readonly Reply[],
): Reply {
  const { position, count, matches, namesOnly } = scanOptions(cursor!, options);
  const value = keyspace.read(toBinary(key!));
  const { keys, next } = value.page(type, position, count);
  const found = keys.filter(matches);
  return [String(next), namesOnly ? found : found.flatMap((name) => format(value, name))];
}
