import keyvTestSuite, { keyvIteratorTests } from '@keyv/test-suite';
import Keyv from 'keyv';
import Keyv6 from 'keyv-6';
import { startNode } from 'quorate';
import { KeyvStore } from 'quorate/adapters/keyv';
import * as vitest from 'vitest';
import { freePorts } from '../free-ports.ts';
import { AppProcesses } from './processes.fixture.ts';

const { afterAll, describe, expect, test } = vitest;
const PATIENTLY = { timeout: 30_000 };

describe("Keyv's own suite", async () => {
  const [port] = await freePorts(1);
  const node = await startNode({ core: false, port, seeds: [] });
  afterAll(() => node.stop());
  const store = () => new KeyvStore(node.store('cache', { type: 'expiring' }));
  keyvTestSuite(vitest as never, Keyv as never, store as never);
  keyvIteratorTests(vitest as never, Keyv as never, store as never);
});

// Keyv's own suite exists only for version 5.
test('Keyv 6 stores, expires, lists and clears the values of a namespace', async () => {
  const [port] = await freePorts(1);
  await using node = await startNode({ core: false, port, seeds: [] });
  const open = (namespace: string) =>
    new Keyv6({ namespace, store: new KeyvStore(node.store('cache', { type: 'expiring' })) });
  const [drinks, cakes] = [open('drinks'), open('cakes')];
  await drinks.set('tea', { cents: 250 });
  await drinks.set('offer', 1, 50);
  await cakes.set('tea', 'loaf');
  await expect.poll(() => drinks.has('offer'), PATIENTLY).toBe(false);
  expect(await Array.fromAsync(drinks.iterator())).toEqual([['tea', { cents: 250 }]]);
  await drinks.clear();
  expect([await drinks.get('tea'), await cakes.get('tea')]).toEqual([undefined, 'loaf']);
});

test('namespaces stay separate when Keyv leaves prefixing to the store', async () => {
  await using node = await startNode({ core: false, port: 0, seeds: [] });
  const [users, posts] = ['users', 'posts'].map((namespace) => {
    return new Keyv({
      namespace,
      useKeyPrefix: false,
      store: new KeyvStore(node.store('cache', { type: 'expiring' })),
    });
  }) as [Keyv, Keyv];
  await users.set('1', 'a user');
  await posts.set('1', 'a post');
  const all: unknown[] = [];
  for await (const entry of users.iterator!(undefined)) all.push(entry);
  expect(all).toEqual([['1', 'a user']]);
  await posts.set(2 as never, 'by number');
  expect(await posts.get('2')).toBe('by number');
  await users.clear();
  expect([await users.get('1'), await posts.get('1')]).toEqual([undefined, 'a post']);
});

test('a negative or infinite TTL does not leave the old value in place', async () => {
  await using node = await startNode({ core: false, port: 0, seeds: [] });
  const keyv = new Keyv({ store: new KeyvStore(node.store('cache', { type: 'expiring' })) });
  await keyv.set('tea', 'old');
  await keyv.set('tea', 'new', Number.POSITIVE_INFINITY);
  expect(await keyv.get('tea')).toBe('new');
  await keyv.set('tea', 'late', -5);
  expect(await keyv.get('tea')).toBeUndefined();
});

test('a value set in one process is visible in all others until it expires, even after that process dies', async () => {
  await using processes = await AppProcesses.start('keyv.mjs');
  const [first, second, third] = processes.all;
  await first.call('set', 'tea', { price: 3 });
  await first.call('set', 'milk', 1, 500);
  await expect.poll(() => second.call('get', 'tea'), PATIENTLY).toEqual({ price: 3 });
  await first.kill();
  // The third process gets the value from the first or, failing that, from the second.
  await expect.poll(() => third.call('get', 'tea'), PATIENTLY).toEqual({ price: 3 });
  await expect.poll(() => third.call('get', 'milk'), PATIENTLY).toBeUndefined();
});
