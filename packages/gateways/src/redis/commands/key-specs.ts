/**
 * The key positions of each command, for `COMMAND`, permissions and routing.
 *
 * A line of the table has the access (`r` for read, `w` for write, `-` for a read without the `readonly` flag), the
 * first key, the last key (negative from the end), the step, and the commands. `#n` means that argument n is the number
 * of keys that follow it.
 */
import { toBinary } from '../data/keyspace.ts';

const TABLE = `
r 1 1 1: GETBIT BITCOUNT BITPOS
r 1 1 1: GET STRLEN GETRANGE SUBSTR HGET HMGET HGETALL HKEYS HVALS HLEN HSTRLEN HEXISTS HRANDFIELD HSCAN
r 1 1 1: SMEMBERS SISMEMBER SMISMEMBER SCARD SRANDMEMBER SSCAN LLEN LRANGE LINDEX LPOS TYPE TTL PTTL EXPIRETIME PEXPIRETIME DUMP
r 1 1 1: ZSCORE ZMSCORE ZCARD ZCOUNT ZLEXCOUNT ZRANK ZREVRANK ZRANDMEMBER ZSCAN
r 1 1 1: ZRANGE ZREVRANGE ZRANGEBYSCORE ZREVRANGEBYSCORE ZRANGEBYLEX ZREVRANGEBYLEX
r 1 -1 1: MGET EXISTS TOUCH SUNION SINTER SDIFF
r 2 2 1: OBJECT MEMORY
r 0 0 0: KEYS SCAN RANDOMKEY DBSIZE
r 0 0 0 #1: SINTERCARD ZUNION ZINTER ZDIFF ZINTERCARD
- 1 -1 1: WATCH
w 1 1 1: SET SETNX SETEX PSETEX GETSET GETDEL GETEX APPEND SETRANGE INCR DECR INCRBY DECRBY INCRBYFLOAT
w 1 1 1: HSET HMSET HSETNX HDEL HINCRBY HINCRBYFLOAT SADD SREM SPOP EXPIRE PEXPIRE EXPIREAT PEXPIREAT PERSIST RESTORE
w 1 1 1: ZADD ZINCRBY ZREM ZPOPMIN ZPOPMAX ZREMRANGEBYSCORE ZREMRANGEBYRANK ZREMRANGEBYLEX
w 1 1 1: LPUSH RPUSH LPUSHX RPUSHX LPOP RPOP LSET LINSERT LREM LTRIM
w 1 1 1: SETBIT
w 2 -1 1: BITOP
w 1 2 1: SMOVE LMOVE RPOPLPUSH BLMOVE BRPOPLPUSH RENAME RENAMENX COPY ZRANGESTORE
w 1 -1 1: DEL UNLINK SUNIONSTORE SINTERSTORE SDIFFSTORE
w 1 -1 2: MSET MSETNX
w 1 -2 1: BLPOP BRPOP BZPOPMIN BZPOPMAX
w 0 0 0 #1: LMPOP ZMPOP
w 0 0 0 #2: BLMPOP BZMPOP EVAL EVALSHA
w 1 1 1 #2: ZUNIONSTORE ZINTERSTORE ZDIFFSTORE
`;

export interface KeySpec {
  readonly reads: boolean;
  /** The flag that `COMMAND` reports. */
  readonly flag: 'readonly' | 'write' | undefined;
  readonly first: number;
  readonly last: number;
  readonly step: number;
  /** The position of the `numkeys` argument. */
  readonly counted: number | undefined;
}

const SPECS: ReadonlyMap<string, KeySpec> = new Map(TABLE.trim().split('\n').flatMap(specsOf));

function specsOf(line: string): [string, KeySpec][] {
  const [places, names] = line.split(': ') as [string, string];
  const [kind, first, last, step, counted] = places.split(' ');
  const spec = {
    reads: kind !== 'w',
    flag: kind === 'r' ? ('readonly' as const) : kind === 'w' ? ('write' as const) : undefined,
    ...{ first: Number(first), last: Number(last), step: Number(step) },
    counted: counted === undefined ? undefined : Number(counted.slice(1)),
  };
  return names.split(' ').map((name) => [name, spec]);
}

/** Returns undefined for a command without keys. */
export const keySpecOf = (command: string): KeySpec | undefined => SPECS.get(command);

/** Returns the keys among the arguments. The caller must have checked the arity. */
export function extractKeys(
  { first, last, step, counted }: KeySpec,
  args: readonly Uint8Array[],
): readonly Uint8Array[] {
  const end = last < 0 ? args.length + last + 1 : last;
  const range = first === 0 ? [] : args.slice(first - 1, end);
  const found = step === 1 ? range : range.filter((_, at) => at % step === 0);
  if (counted === undefined) return found;
  const count = Number(toBinary((args[counted - 1] ?? EMPTY).subarray(0, 9)));
  return [...found, ...args.slice(counted, counted + Math.max(0, count))];
}

/** Returns the last `MATCH` pattern of a scan. The permission check and the scan must use the same one. */
export function scanPattern(options: readonly string[]): string {
  let pattern = '*';
  for (let at = 0; at < options.length; at += options[at]!.toUpperCase() === 'NOVALUES' ? 1 : 2)
    if (options[at]!.toUpperCase() === 'MATCH') pattern = options[at + 1] ?? '*';
  return pattern;
}

const EMPTY: Uint8Array = new Uint8Array(0);
