import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import { expect, test } from 'vitest';
import type { DataNode } from '../../data-node.ts';
import { SimApps } from '../../testing/apps.fixture.ts';
import { targetOf } from '../partitions.ts';
import { Placement } from '../placement/placement.ts';
import { ReadCoalescer } from './read-coalescer.ts';
import { Reads } from './reads.ts';

/** Timers fire only when the test runs the functions in `due`. */
function still(): { readonly env: Env; readonly due: (() => void)[] } {
  const due: (() => void)[] = [];
  const at = (_when: Instant, run: () => void): Disposable => {
    due.push(run);
    return { [Symbol.dispose]: () => {} };
  };
  return { env: { clock: { monotonic: () => Instant.of(0) }, timers: { at } } as unknown as Env, due };
}

test('of concurrent reads, a few run alone and the rest share one that starts after all have arrived', async () => {
  const { env, due } = still();
  const reads = new ReadCoalescer(env);
  let written = 1;
  const ends: (() => void)[] = [];
  const begin = (): Promise<number> => {
    const seen = written;
    return new Promise((resolve) => ends.push(() => resolve(seen)));
  };
  const asked = Array.from({ length: 20 }, () => reads.read('ann', begin));
  expect(ends).toHaveLength(8);
  written = 2;
  asked.push(reads.read('ann', begin));
  void reads.read('ben', begin);
  expect(ends).toHaveLength(9);
  for (const run of due) run();
  await expect.poll(() => ends.length).toBe(10);
  for (const end of ends) end();
  expect(await Promise.all(asked)).toEqual([...Array(8).fill(1), ...Array(13).fill(2)]);
  expect(reads.spared).toBe(12);
});

test('reads of a hot key are coalesced, and all see earlier writes', async () => {
  const apps = new SimApps('abcd');
  await apps.untilAllMet();
  const prices = (node: DataNode) => node.store<'register', number>('prices', { replicas: 3 });
  for (const name of apps.names) await apps.within(name, async (node) => void prices(node));
  await apps.world.run({ forMs: 3000 });
  for (let price = 1; price <= 5; price++) {
    await apps.within('a', (node) => prices(node).set('tea', price));
    const seen = await apps.within('d', (node) =>
      Promise.all(Array.from({ length: 50 }, () => prices(node).get('tea'))),
    );
    expect(new Set(seen)).toEqual(new Set([price]));
  }
  // Of each 50 reads, eight ran alone and one served all the others.
  expect(apps.node('d').figures.readsShared).toBe(5 * 41);
  expect(apps.node('a').figures.readsShared).toBe(0);
});

test('reads rotate over the owners, unless the quorums do not overlap', async () => {
  const { env } = still();
  const owners = ['a', 'b', 'c'];
  const placement = new Placement(1, 'a', { owners, next: owners });
  const asked: string[] = [];
  const rpc = {
    self: 'x',
    isUp: () => true,
    isSilent: () => false,
    ask: async (member: string) => {
      asked.push(member);
      return { kind: 'done', body: new Uint8Array(0) };
    },
  };
  const holdings = { state: () => new Uint8Array(0) };
  const reads = new Reads(
    { env, ring: { at: () => placement, previousOwners: () => [] }, rpc, holdings } as never,
    {} as never,
  );
  const counts = async (answers: number, copies: number = 2): Promise<number[]> => {
    const settings = { answers, copies, isSloppy: false, until: Instant.of(1000) };
    for (let i = 0; i < 30; i++) await reads.read(targetOf(3, 'names', 'register', 'ann'), settings);
    const said = asked.splice(0);
    return owners.map((owner) => said.filter((member) => member === owner).length);
  };
  expect(await counts(2)).toEqual([20, 20, 20]);
  expect(await counts(1)).toEqual([30, 0, 0]);
  expect(await counts(2, 1)).toEqual([30, 30, 0]);
  expect(await counts(1, 3)).toEqual([10, 10, 10]);
  rpc.self = 'b';
  expect(await counts(2)).toEqual([15, 0, 15]);
});
