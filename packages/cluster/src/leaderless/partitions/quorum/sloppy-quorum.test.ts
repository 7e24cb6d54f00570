import { expect, test } from 'vitest';
import type { DataNode } from '../../data-node.ts';
import { SimApps } from '../../testing/apps.fixture.ts';
import { Placement } from '../placement/placement.ts';
import { PARTITIONS, type Ring } from '../placement/ring.ts';
import type { PartitionRpc } from '../rpc/partition-rpc.ts';
import { sloppyReplicas } from './sloppy-quorum.ts';

const owners = ['a', 'b', 'c'];
const placement = new Placement(1, 'a', { owners, next: owners });

/** Returns the stand-ins for `a` and `b` in each partition. */
function standIns(names: string): string[][] {
  const ring = { storageNodes: [...names].map((name) => ({ name })) } as unknown as Ring;
  const rpc = { isUp: (name: string) => name > 'b' } as unknown as PartitionRpc;
  return Array.from({ length: PARTITIONS }, (_, partition) =>
    sloppyReplicas(placement, { replicas: 3, partition }, { ring, rpc }).slice(1),
  );
}

test('every other node stands in for some partitions, and keeps doing so when another leaves', () => {
  const before = standIns('abcdefgh');
  expect([...new Set(before.flat())].sort()).toEqual([...'defgh']);
  const after = standIns('abcdefg');
  for (const [partition, names] of before.entries())
    expect(after[partition]).toEqual(expect.arrayContaining(names.filter((name) => name !== 'h')));
});

test('with too few nodes, the available ones stand in', () => {
  expect(standIns('abcd')[0]).toEqual(['d']);
  expect(standIns('abc')[0]).toEqual([]);
});

test('a stand-in from a zone without a reachable copy is preferred', () => {
  const keepers = [...'abcdefgh'].map((name) => ({ name, zone: 'cdef'.includes(name) ? 'east' : 'west' }));
  const ring = { storageNodes: keepers } as unknown as Ring;
  const rpc = { isUp: (name: string) => name > 'b' } as unknown as PartitionRpc;
  for (let partition = 0; partition < PARTITIONS; partition++)
    expect(sloppyReplicas(placement, { replicas: 3, partition }, { ring, rpc }).join('')).toMatch(/[gh]/);
});

const carts = (node: DataNode) => node.store('carts', { type: 'set', replicas: 3, sloppy: true });
const keys = Array.from({ length: 40 }, (_, at) => `user ${at + 10}`);
const add = (some: readonly string[]) => (node: DataNode) =>
  Promise.all(some.map((key) => carts(node).add(key, 'tea', { timeoutMs: 20_000 })));

async function five(): Promise<SimApps> {
  const apps = new SimApps('abcde');
  await apps.untilAllMet();
  for (const name of apps.names) await apps.within(name, async (node) => void carts(node));
  await apps.world.run({ forMs: 10_000 });
  return apps;
}

test('a write waits if the owners and the stand-ins are all slow', async () => {
  const apps = await five();
  for (const name of 'bcde') apps.world.node(name).pause(1500);
  await apps.within('a', add(keys.slice(0, 10)));
  await apps.world.run({ forMs: 10_000 });
  expect(await apps.within('b', (node) => carts(node).keys())).toEqual(keys.slice(0, 10));
});

test('with two of five nodes down, keys written before and since are listed', async () => {
  const apps = await five();
  await apps.within('a', add(keys.slice(0, 20)));
  await apps.world.run({ forMs: 1000 });
  for (const name of 'de') apps.world.node(name).kill();
  await apps.world.run({ forMs: 1000 });
  await apps.within('a', add(keys.slice(20)));
  expect(await apps.within('b', (node) => carts(node).keys())).toEqual(keys);
});

const KEYS = Array.from({ length: 60 }, (_, i) => `user ${i}`);

test('stand-ins for all owners accept additions, and refuse removals of what they cannot know', async () => {
  const apps = new SimApps('abcde');
  await apps.untilAllMet();
  for (const name of apps.names) await apps.within(name, async (node) => void carts(node));
  await apps.world.run({ forMs: 5000 });
  await apps.within('a', (node) => Promise.all(KEYS.map((key) => carts(node).add(key, 'tea', { copies: 3 }))));
  const cut = apps.world.net.partition(['a', 'b'], ['c', 'd', 'e']);
  await apps.world.run({ forMs: 12_000 });
  const outcomes = await apps.within('a', async (node) => {
    await Promise.all(KEYS.map((key) => carts(node).add(key, 'milk')));
    const removals = KEYS.map((key) => carts(node).remove(key, 'tea'));
    return Promise.all(
      removals.map((removal) =>
        removal.then(
          () => 'done',
          ({ outcome }) => outcome as string,
        ),
      ),
    );
  });
  expect(new Set(outcomes)).toEqual(new Set(['done', 'not-applied']));
  const logins = (node: DataNode) => node.store('logins', { type: 'expiring', replicas: 3, sloppy: true });
  const deletions = await apps.within('a', (node) => Promise.allSettled(KEYS.map((each) => logins(node).delete(each))));
  expect(deletions.map(({ status }) => status)).toContain('rejected');
  cut[Symbol.dispose]();
  await apps.world.run({ forMs: 30_000 });
  const expected = outcomes.map((outcome) => (outcome === 'done' ? ['milk'] : ['milk', 'tea']));
  expect(await apps.within('c', (node) => carts(node).getMany(KEYS))).toEqual(expected);
});
