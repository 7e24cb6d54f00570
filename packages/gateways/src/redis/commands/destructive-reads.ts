/** Classifies the commands that return data and remove it. They need pop ownership: see `cluster/pop-ownership.ts`. */
import { toBinary } from '../data/keyspace.ts';
import { keySpecOf } from './key-specs.ts';

const DESTRUCTIVE_READS: ReadonlySet<string> = new Set([
  ...['LPOP', 'RPOP', 'LMPOP', 'LMOVE', 'RPOPLPUSH', 'BLPOP', 'BRPOP', 'BLMPOP', 'BLMOVE', 'BRPOPLPUSH'],
  ...['ZPOPMIN', 'ZPOPMAX', 'ZMPOP', 'BZPOPMIN', 'BZPOPMAX', 'BZMPOP'],
  ...['SPOP', 'SMOVE', 'GETDEL', 'GETSET', 'RENAME'],
]);
const REMOVAL = /^(DEL|UNLINK|HDEL|SREM|LREM|LTRIM|ZREM.*)$/;

export function isDestructiveRead(name: string, args: readonly Uint8Array[]): boolean {
  if (name !== 'SET') return DESTRUCTIVE_READS.has(name);
  return args.some((option, at) => at >= 2 && option.length === 3 && toBinary(option).toUpperCase() === 'GET');
}

/** Whether a transaction pops, also by reading and then removing, as in `LRANGE` followed by `LTRIM`. */
export function hasDestructiveRead(
  commands: readonly { readonly name: string; readonly args: readonly Uint8Array[] }[],
): boolean {
  let hasRead = false;
  for (const { name, args } of commands) {
    if (isDestructiveRead(name, args) || (hasRead && REMOVAL.test(name))) return true;
    // A count is not data that two clients could both take.
    hasRead ||= keySpecOf(name)?.reads === true && !/CARD$|LEN$|COUNT$|TTL$/.test(name);
  }
  return false;
}
