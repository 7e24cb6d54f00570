import { expect, test } from 'vitest';
import { Machine } from './snapshot.fixture.ts';

/** The hashes that etcd 3.4.23 reports for the same history. */
const HASHES = [
  { name: 'once the last version of a compacted revision has been replaced', revision: 3, hash: 1_483_641_527 },
  { name: 'at present', revision: 0, hash: 1_483_641_527 },
  { name: 'before the first revision', revision: -1, hash: 1_084_519_789 },
];

for (const { name, revision, hash } of HASHES) {
  test(`the hash ${name} equals etcd’s`, () => {
    const state = new Machine();
    state.put('a', '1');
    state.put('a', '2');
    state.compact(2);
    expect(state.hash(revision)).toBe(hash);
  });
}
