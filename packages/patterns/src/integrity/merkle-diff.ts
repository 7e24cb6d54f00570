/**
 * Finds the buckets in which two Merkle trees differ. It takes one round trip per level and sixteen hashes per
 * differing node. A single difference costs O(log n) bytes and round trips, and equal trees cost one hash.
 *
 *     initiator: MerkleDiff                              responder: answerMerkle(tree, question)
 *       question {level, parents}  ------------------->
 *                                  <-------------------  the hashes of the parents' children, in order
 *       accept(answer): the differing children are the next parents or, at the last level, the result
 *
 * Pure. Both trees must have the same number of levels and the same digest. If a tree changes during a comparison,
 * buckets may be missed or reported needlessly. The next comparison corrects that.
 */
import { ByteReader, ByteWriter } from '../base/index.ts';
import { MERKLE_HASH_BYTES, type MerkleTree } from './merkle-tree.ts';

const FANOUT = 16;

export class MerkleDiff {
  readonly #tree: MerkleTree;
  readonly #bucketsMax: number;
  /** The level of the hashes in the next response. */
  #level = 0;
  /**
   * The differing nodes of the previous level, or the differing buckets once done. The root counts as its own parent.
   */
  #differing: readonly number[] = [0];
  readonly #from: number;
  #next: number | undefined;

  /**
   * Starts a comparison. `bucketsMax` (default 65,536) limits the number of differing nodes followed, and thus the
   * message size.
   *
   * To continue a capped comparison, pass its `next` as `from`. Under continuous writes some early buckets always
   * differ, so restarting from 0 would never reach the last ones.
   */
  constructor(tree: MerkleTree, options: { readonly bucketsMax?: number; readonly from?: number } = {}) {
    this.#tree = tree;
    this.#from = options.from ?? 0;
    this.#bucketsMax = options.bucketsMax ?? 65_536;
    if (!(this.#bucketsMax >= 1)) throw new RangeError(`bucketsMax must be at least 1, not ${this.#bucketsMax}`);
  }

  /** The next request to send to the peer, or undefined if the comparison is complete. */
  get question(): Uint8Array | undefined {
    if (this.#isDone) return undefined;
    const parents = this.#differing;
    const writer = new ByteWriter(16 + parents.length);
    writer.uint(this.#level);
    writer.uint(parents.length);
    let last = -1;
    for (const parent of parents) {
      writer.uint(parent - last - 1);
      last = parent;
    }
    return writer.take();
  }

  get #isDone(): boolean {
    return this.#level > this.#tree.levels || this.#differing.length === 0;
  }

  /** The buckets that differ, ascending; complete when `question` is undefined. */
  get buckets(): readonly number[] {
    return this.#level > this.#tree.levels ? this.#differing : [];
  }

  /** Whether more than `bucketsMax` nodes differed, so that some were skipped. */
  get capped(): boolean {
    return this.#next !== undefined;
  }

  /** The first bucket that was skipped because of `bucketsMax`. */
  get next(): number | undefined {
    return this.#next;
  }

  /**
   * Processes the response to `question`. Throws `RangeError` if its length is wrong. Does nothing once the comparison
   * is complete.
   */
  accept(answer: Uint8Array): void {
    if (this.#isDone) return;
    const perParent = childrenAt(this.#level);
    const expected = this.#differing.length * perParent * MERKLE_HASH_BYTES;
    if (answer.length !== expected)
      throw new RangeError(`the response must have ${expected} bytes, not ${answer.length}`);
    const hashes = new DataView(answer.buffer, answer.byteOffset, answer.length);
    const differing: number[] = [];
    const bucketsEach = FANOUT ** (this.#tree.levels - this.#level);
    const first = Math.floor(this.#from / bucketsEach);
    let at = 0;
    for (const parent of this.#differing)
      for (let node = parent * perParent; node < (parent + 1) * perParent; node++, at += MERKLE_HASH_BYTES)
        if (node >= first && !this.#tree.hasHash(this.#level, node, hashes, at)) differing.push(node);
    if (differing.length > this.#bucketsMax) this.#next = differing[Math.floor(this.#bucketsMax)]! * bucketsEach;
    this.#differing = differing.slice(0, this.#bucketsMax);
    this.#level += 1;
  }
}

/** Returns the number of nodes per parent at a level. */
function childrenAt(level: number): number {
  return level === 0 ? 1 : FANOUT;
}

/**
 * Returns the response to a `MerkleDiff` request. Throws `BytesError` or `RangeError` if the request is invalid for
 * this tree.
 */
export function answerMerkle(tree: MerkleTree, question: Uint8Array): Uint8Array {
  const reader = new ByteReader(question);
  const level = reader.uint(tree.levels);
  const count = reader.count();
  const perParent = childrenAt(level);
  const parents = FANOUT ** Math.max(0, level - 1);
  // Node numbers are strictly ascending, so a request cannot repeat nodes and a response is at most one full level.
  if (count > parents) throw new RangeError(`level ${level} has ${parents} parents, but ${count} were asked for`);
  const answer = new Uint8Array(count * perParent * MERKLE_HASH_BYTES);
  let parent = -1;
  for (let i = 0; i < count; i++) {
    parent += reader.uint() + 1;
    if (parent >= parents)
      throw new RangeError(`level ${level} has ${parents} parents, so parent ${parent} does not exist`);
    tree.writeHashes(level, parent * perParent, perParent, answer, i * perParent * MERKLE_HASH_BYTES);
  }
  reader.expectEnd();
  return answer;
}
