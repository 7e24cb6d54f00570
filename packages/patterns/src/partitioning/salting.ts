/**
 * Salting (write sharding) spreads the writes to a hot key over several sub-keys on different partitions. A reader
 * fetches all sub-keys and merges them. It works only for values that merge in any order, such as counters, sets, or
 * logs sorted on read. A register cannot be salted.
 *
 * Salts are numbered from 0, so increasing `ways` only adds sub-keys. Give all readers the larger number before any
 * writer uses it.
 */
import { textKey } from '../base/index.ts';

const MARK = '\u0000salt:';

export const SALT_WAYS_MAX = 1024;

/**
 * Returns the sub-key to write to. `salt` is any non-negative number, and is reduced modulo `ways`. Use a random
 * number, or a hash of the client if its writes must stay in order. Salt 0 is the key itself, so an unsalted key needs
 * no migration.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/leaderless/inspection/hot-keys.ts.
 *
 * @throws `RangeError` unless `ways` is from 1 to 1,024, or if the key is already salted.
 */
export function saltedKey(key: string, ways: number, salt: number): string {
  checkWays(ways);
  const text = textKey(key);
  if (text.includes(MARK))
    throw new RangeError(`a key must not contain the salt marker, as ${JSON.stringify(text)} does`);
  const way = Math.floor(salt) % ways;
  if (!(way >= 0)) throw new RangeError(`salt must be a non-negative number, got ${salt}`);
  return way === 0 ? text : `${text}${MARK}${way}`;
}

/** Returns all sub-keys of a key, which a reader must fetch and merge. */
export function saltedKeys(key: string, ways: number): string[] {
  checkWays(ways);
  return Array.from({ length: ways }, (_, way) => saltedKey(key, ways, way));
}

/** Returns the original key of a sub-key. */
export function unsaltedKey(subKey: string): string {
  const at = subKey.lastIndexOf(MARK);
  return at < 0 ? subKey : subKey.slice(0, at);
}

function checkWays(ways: number): void {
  if (!Number.isInteger(ways) || ways < 1 || ways > SALT_WAYS_MAX)
    throw new RangeError(`ways must be a whole number from 1 to ${SALT_WAYS_MAX}, got ${ways}`);
}
