import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  answerMerkle,
  CRC32C,
  type Digest,
  levelsFor,
  MERKLE_HASH_BYTES,
  MerkleDiff,
  MerkleTree,
  SHA256,
} from './index.ts';

const counted = () => {
  const digest = {
    ...SHA256,
    calls: 0,
    of: (bytes: Uint8Array) => {
      digest.calls += 1;
      return SHA256.of(bytes);
    },
  };
  return digest;
};
const item = (key: number, version: number) =>
  SHA256.of(Uint8Array.of(key, key >> 8, version)).subarray(0, MERKLE_HASH_BYTES);
const bucketOf = (tree: MerkleTree, key: number) => tree.bucketOf(Math.imul(key, 0x9e3779b1));

/** Runs a comparison to completion. A round is one request and its response. */
function compare(asker: MerkleTree, answerer: MerkleTree, bucketsMax?: number) {
  const diff = new MerkleDiff(asker, bucketsMax === undefined ? {} : { bucketsMax });
  let rounds = 0;
  let bytes = 0;
  for (let question = diff.question; question !== undefined; question = diff.question) {
    const answer = answerMerkle(answerer, question);
    rounds += 1;
    bytes += question.length + answer.length;
    expect(diff.buckets).toEqual([]);
    diff.accept(answer);
  }
  return { buckets: diff.buckets, capped: diff.capped, rounds, bytes };
}

const treeOf = (levels: number, items: Iterable<readonly [number, number]>, digest: Digest<'adversaries'> = SHA256) => {
  const tree = new MerkleTree({ levels, digest });
  for (const [key, version] of items) tree.add(bucketOf(tree, key), item(key, version));
  return tree;
};

const versions = fc.array(fc.tuple(fc.nat(40), fc.nat(2)), { maxLength: 30 }).map((pairs) => new Map(pairs));

test('finds exactly the buckets that differ', async () => {
  await fc.assert(
    fc.property(versions, versions, fc.integer({ min: 1, max: 3 }), (a, b, levels) => {
      const [left, right] = [treeOf(levels, a), treeOf(levels, b)];
      const keys = [...new Set([...a.keys(), ...b.keys()])].filter((key) => a.get(key) !== b.get(key));
      const expected = [...new Set(keys.map((key) => bucketOf(left, key)))].sort((x, y) => x - y);
      expect(compare(left, right).buckets).toEqual(expected);
      expect(compare(right, left).buckets).toEqual(expected);
    }),
  );
});

test('adding and removing items restores the root, in any order and with any intermediate reads', async () => {
  await fc.assert(
    fc.property(fc.array(fc.tuple(fc.nat(20), fc.nat(2), fc.boolean())), (changes) => {
      const tree = new MerkleTree({ levels: 2, digest: SHA256 });
      const held = new Map<number, number>();
      for (const [key, version, look] of changes) {
        const before = held.get(key);
        if (before !== undefined) tree.remove(bucketOf(tree, key), item(key, before));
        if (before === version) held.delete(key);
        else {
          tree.add(bucketOf(tree, key), item(key, version));
          held.set(key, version);
        }
        if (look) tree.hash(0, 0);
      }
      expect(tree.hash(0, 0)).toEqual(treeOf(2, held).hash(0, 0));
    }),
  );
});

test('every byte of a fingerprint affects the root', () => {
  const rootOf = (fingerprint: Uint8Array) => {
    const tree = new MerkleTree({ levels: 1, digest: SHA256 });
    tree.add(3, fingerprint);
    return Buffer.from(tree.hash(0, 0)).toString('hex');
  };
  const one = Uint8Array.from({ length: 16 }, (_, i) => i + 1);
  const roots = new Set(Array.from(one, (_, at) => rootOf(one.map((byte, i) => (i === at ? byte ^ 0x80 : byte)))));
  expect(roots.add(rootOf(one)).size).toBe(17);
});

describe('cost', () => {
  const items = Array.from({ length: 20_000 }, (_, key): [number, number] => [key, 0]);
  test('equal trees take one round and one hash', () => {
    expect(compare(treeOf(3, items), treeOf(3, items))).toEqual({
      buckets: [],
      capped: false,
      rounds: 1,
      bytes: 2 + 1 + 16,
    });
  });
  test('one difference takes a round per level, and sixteen hashes in each but the first', () => {
    const { buckets, rounds, bytes } = compare(treeOf(3, items), treeOf(3, items.slice(1)));
    expect({ buckets: buckets.length, rounds }).toEqual({ buckets: 1, rounds: 4 });
    expect(bytes).toBeLessThan(16 + 3 * 16 * 16 + 4 * 6);
  });
  test('an update lazily recomputes one hash per level', () => {
    const digest = counted();
    const tree = treeOf(3, items, digest);
    tree.hash(0, 0);
    expect(digest.calls).toBe(1 + 16 + 256);
    digest.calls = 0;
    tree.remove(bucketOf(tree, 7), item(7, 0));
    tree.add(bucketOf(tree, 7), item(7, 1));
    expect(digest.calls).toBe(0);
    tree.hash(0, 0);
    tree.hash(0, 0);
    expect(digest.calls).toBe(3);
  });
  test('levelsFor yields 1 to 16 items per bucket', () => {
    expect([0, 255, 256, 4095, 4096, 1e6, 1e9].map(levelsFor)).toEqual([1, 1, 2, 2, 3, 4, 6]);
  });
});

test('a comparison follows at most bucketsMax buckets and reports that it was capped', () => {
  const items = Array.from({ length: 200 }, (_, key): [number, number] => [key, 0]);
  const [left, right] = [treeOf(2, items), treeOf(2, [])];
  const all = compare(left, right);
  expect(all.capped).toBe(false);
  expect(compare(left, right, 5)).toMatchObject({ buckets: all.buckets.slice(0, 5), capped: true });
});

test('ignores a duplicate of the last response', () => {
  const [asker, answerer] = [1, 2].map(() => new MerkleTree({ levels: 2, digest: SHA256 })) as [MerkleTree, MerkleTree];
  asker.add(7, item(1, 1));
  const diff = new MerkleDiff(asker);
  for (let question = diff.question; question !== undefined; question = diff.question) {
    const answer = answerMerkle(answerer, question);
    diff.accept(answer);
    if (diff.question === undefined) diff.accept(answer);
  }
  expect(diff.buckets).toEqual([7]);
});

test('rejects malformed requests, responses of the wrong length and short digests', () => {
  const tree = treeOf(1, [[1, 1]]);
  expect(() => answerMerkle(tree, Uint8Array.of(2, 0))).toThrow('2 exceeds the bound of 1');
  expect(() => answerMerkle(tree, Uint8Array.of(1, 2, 0, 0))).toThrow('level 1 has 1 parents, but 2 were asked for');
  expect(() => answerMerkle(tree, Uint8Array.of(1, 1, 1))).toThrow('parent 1 does not exist');
  expect(() => answerMerkle(tree, Uint8Array.of(0, 1, 0, 9))).toThrow('too many');
  expect(() => new MerkleDiff(tree).accept(new Uint8Array(15))).toThrow('must have 16 bytes, not 15');
  expect(() => new MerkleTree({ levels: 7, digest: SHA256 })).toThrow('from 1 to 6, not 7');
  expect(() => new MerkleTree({ levels: 1, digest: CRC32C as never })).toThrow('crc32c has 4');
  expect(() => tree.add(16, item(1, 1))).toThrow('bucket must be from 0 to 15, not 16');
  expect(() => tree.add(0, new Uint8Array(8))).toThrow('16 bytes, not 8');
});

test.each([1, 3, 20, 5000])('resumed comparisons of %i buckets find every differing bucket once', (bucketsMax) => {
  const [asker, answerer] = [1, 2].map(() => new MerkleTree({ levels: 3, digest: SHA256 })) as [MerkleTree, MerkleTree];
  const differing = [...new Set(Array.from({ length: 200 }, (_, key) => bucketOf(asker, key)))].sort((a, b) => a - b);
  for (const bucket of differing) asker.add(bucket, item(bucket, 1));
  const found: number[] = [];
  for (let from: number | undefined = 0; from !== undefined;) {
    const diff: MerkleDiff = new MerkleDiff(asker, { bucketsMax, from });
    while (diff.question !== undefined) diff.accept(answerMerkle(answerer, diff.question));
    expect(diff.buckets.length).toBeLessThanOrEqual(bucketsMax);
    found.push(...diff.buckets);
    from = diff.next;
  }
  expect(found).toEqual(differing);
});

test('rejects a fractional bucket and an invalid bucketsMax', () => {
  const tree = new MerkleTree({ levels: 1, digest: SHA256 });
  expect(() => tree.add(1.5, item(1, 1))).toThrow(/bucket must be from 0 to 15, not 1.5/);
  for (const bucketsMax of [0, Number.NaN])
    expect(() => new MerkleDiff(tree, { bucketsMax })).toThrow(/bucketsMax must be at least 1/);
});
