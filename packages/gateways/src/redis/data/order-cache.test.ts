import { DataNode } from '@quorate/cluster/store';
import { createNodeEnv } from '@quorate/env/node';
import { World } from '@quorate/sim/world';
import { expect, test } from 'vitest';
import { Keyspace } from './keyspace.ts';

test('the cached order of a large value reflects every change', async () => {
  using env = createNodeEnv({ log: { level: 'error' } });
  await using node = await DataNode.start(env, {
    cluster: 'test',
    listen: { host: '127.0.0.1', port: 0 },
    seeds: [],
  });
  const store = node.cells('keys');
  using keyspace = new Keyspace(store, () => 0);
  const random = new World({ seed: 3n }).stream('changes');
  for (let i = 0; i < 3000; i++) {
    const member = String(random.below(300));
    await keyspace.edit('scores', (edit) => {
      if (random.below(3) === 0) edit.removeScore(member);
      else if (random.below(2) === 0) edit.addToScore(member, random.below(9));
      else edit.setScore(member, random.below(9));
      // The clock stays at 0, so this expiry never passes.
      if (random.below(50) === 0) edit.expireAt(random.below(2) === 0 ? undefined : 5);
    });
    await keyspace.edit('names', (edit) => {
      if (random.below(3) === 0) edit.removeField(member);
      else if (random.below(2) === 0) edit.setField(member, new Uint8Array([49]));
      else edit.addToField(member, 1);
    });
    if (i % 100 > 0) continue;
    // A new keyspace has no cache, and sorts from scratch.
    using fresh = new Keyspace(store, () => 0);
    expect(keyspace.read('scores').order('zset').items).toEqual(fresh.read('scores').order('zset').items);
    expect(keyspace.read('names').names('hash')).toEqual(fresh.read('names').names('hash'));
  }
  expect(keyspace.read('scores').order('zset').size).toBeGreaterThan(100);
});
