/** Cursor-based iteration over a trie. A cursor stays valid when the map changes between pages. */
import { BITS, type Key, type Leaf, leavesOf, type Maybe } from './hash-trie.ts';

/** A 32-bit hash spans seven levels: six of 5 bits, and a last one of 2 bits. */
const LEVELS = 7;
const LAST_SIZE = 4;

export interface Page<K extends Key> {
  readonly keys: K[];
  /** The cursor for the next page, or 0 if this is the last page. */
  readonly next: number;
}

/** Returns `count` keys starting at a cursor, plus any further keys that have the same hash as the last one. */
export function pageOf<K extends Key>(root: Maybe<unknown>, place: number, count: number): Page<K> {
  const keys: K[] = [];
  for (const leaf of leavesFrom(root, 0, place)) {
    const at = placeOf(leaf.hash);
    if (keys.length >= count && at !== place) return { keys, next: at };
    place = at;
    keys.push(leaf.key as K);
  }
  return { keys, next: 0 };
}

/** Returns a hash's position in iteration order, as an unsigned 32-bit integer. */
function placeOf(hash: number): number {
  let place = 0;
  for (let level = 0; level < LEVELS; level++) place = place * sizeAt(level) + digitOf(hash, level);
  return place;
}

const sizeAt = (level: number): number => (level === LEVELS - 1 ? LAST_SIZE : 1 << BITS);
const digitOf = (hash: number, level: number): number => (hash >>> (level * BITS)) & (sizeAt(level) - 1);

function* leavesFrom<V>(node: Maybe<V>, level: number, place: number): IterableIterator<Leaf<V>> {
  if (node === undefined) return;
  if (node.kind !== 'branch') {
    const leaves = leavesOf(node);
    if (placeOf(leaves[0]!.hash) >= place) yield* leaves;
    return;
  }
  // The number of cursor positions that one slot at this level covers.
  let span = 1;
  for (let below = level + 1; below < LEVELS; below++) span *= sizeAt(below);
  const first = Math.floor(place / span) % sizeAt(level);
  let slot = 0;
  for (let digit = 0; digit < sizeAt(level); digit++) {
    // At the last level, `slotOf` sign-extends the two remaining bits, so digits 2 and 3 are in slots 30 and 31.
    const bit = level === LEVELS - 1 && digit > 1 ? digit + (1 << BITS) - LAST_SIZE : digit;
    if ((node.bitmap & (1 << bit)) === 0) continue;
    if (digit >= first) yield* leavesFrom(node.slots[slot], level + 1, digit === first ? place : 0);
    slot += 1;
  }
}
