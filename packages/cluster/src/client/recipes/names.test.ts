import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type App, SimCluster } from '../../node/cluster.fixture.ts';
import type { KeyValue } from '../../protocol/requests.ts';
import { type Client, connect, put, toBytes, toText } from '../index.ts';
import { WaitQueue } from './wait-queue.ts';

const scenario = (name: string, run: (app: App, one: Client, two: Client) => Promise<void>): void => {
  test(name, async () => {
    const cluster = new SimCluster();
    await cluster.run(async (app) => run(app, await app.connect(), await app.connect()));
  });
};

const place = (key: string, lease: number): KeyValue => ({
  key: toBytes(key),
  value: new Uint8Array(0),
  createRevision: 1,
  modRevision: 1,
  version: 1,
  lease,
});

test('a key belongs to the wait queue of at most one name', async () => {
  const name = fc.stringMatching(/^[a1]{0,2}(\/[a1-]{0,3}){0,2}$/);
  const lease = fc.constantFrom(1, 0x11, 0xa1, 0x1a);
  await fc.assert(
    fc.property(name, name, lease, fc.boolean(), (one, other, id, suffixed) => {
      const client = { range: () => {} } as unknown as Client;
      const key = place(`${one}/${id.toString(16)}${suffixed ? '-app-k3-7' : ''}`, id);
      expect(new WaitQueue(client, one).has(key)).toBe(true);
      if (one !== other)
        expect(toText(key.key).startsWith(`${other}/`) && new WaitQueue(client, other).has(key)).toBe(false);
    }),
    { numRuns: 5000 },
  );
});

scenario(
  'a wait queue ignores plain keys and the locks, semaphores and elections of other names',
  async (app, one, two) => {
    // Keys sort both before and after the queue, and exceed one page.
    const around = async (when: string): Promise<void> => {
      await one.put('shop/last', 'ok');
      await one.put('shop/1a', 'ok');
      await one.lock(`shop/nightly ${when}`);
      await one.lock(`shop/7-1${when}`);
      await one.election(`shop/leader ${when}`).campaign('somebody else');
      await one.put('shop/leased', 'ok', { lease: await one.lease(60) });
    };
    await around('before');
    expect(await two.election('shop').leader()).toBeUndefined();
    const office = await two.election('shop').campaign('two');
    await around('after');
    expect((await one.election('shop').leader())?.text).toBe('two');
    expect(await one.tryLock('shop')).toBeUndefined();
    const next = one.lock('shop');
    await app.sleep(100);
    await office.resign();
    await (await next).release();
    const pool = [await one.semaphore('shop', 2).acquire(), await two.semaphore('shop', 2).acquire()];
    expect(await two.semaphore('shop', 2).tryAcquire()).toBeUndefined();
    for (const permit of pool) await permit.release();
    const phase = [one, two].map((client) => client.doubleBarrier('shop', 2).enter());
    await one.put('shop/in/nothing', '');
    for (const inside of await Promise.all(phase)) void inside.leave();
  },
);

scenario('an election observer ignores names nested under its own', async (app, one, two) => {
  const seen: (string | undefined)[] = [];
  const ending = new AbortController();
  const observing = (async () => {
    for await (const leader of two.election('shop').observe({ signal: ending.signal })) seen.push(leader?.text);
  })().catch(() => {});
  await app.sleep(50);
  await one.put('shop/last', 'ok');
  await (await one.election('shop/nightly').campaign('night')).resign();
  await app.sleep(50);
  await one.election('shop').campaign('day');
  await app.sleep(50);
  ending.abort();
  await observing;
  expect(seen).toEqual([undefined, 'day']);
});

scenario('a lock excludes etcd clients, whose keys end with the lease id', async (_app, one, two) => {
  const lease = await one.lease(60);
  const key = `jobs/${lease.id.toString(16)}`;
  await one.put(key, '', { lease });
  expect(await two.tryLock('jobs')).toBeUndefined();
  await one.delete(key);
  expect(await two.tryLock('jobs')).toBeDefined();
});

scenario('names may start with a byte-order mark or end in the middle of an emoji', async (_app, one, two) => {
  for (const name of ['\uFEFFnightly', 'Move house 🏠'.slice(0, 12), '🏠', '']) {
    const lock = await one.lock(name);
    expect(await two.tryLock(name)).toBeUndefined();
    expect((await two.election(name).leader())?.key).toBe(lock.key);
    await lock.release();
  }
  await one.put('text', '\uFEFFmarked');
  expect(toText((await one.get('text'))!.value)).toBe('\uFEFFmarked');
});

scenario('does not overwrite keys that outlived their sequence', async (_app, one) => {
  const log = one.sequence('log');
  for (const value of ['a', 'b']) await log.append(value);
  await one.delete('log');
  expect(await log.append('c')).toMatchObject({ number: 3 });
  const { kvs } = await one.range({ prefix: 'log/' });
  expect(kvs.map(({ value }) => toText(value))).toEqual(['a', 'b', 'c']);
});

scenario('errors name the caller’s method and arguments', async (app, one) => {
  const odd = (value: unknown): never => value as never;
  const said = (call: () => unknown): Promise<string> =>
    Promise.resolve()
      .then(call)
      .then(
        () => 'accepted',
        (error: Error) => error.message,
      );
  expect(await said(() => one.put('a', odd({ a: 1 })))).toMatch(/^value must be text or bytes .*not an object$/);
  expect(await said(() => one.put(odd(undefined), 'a'))).toMatch(/^key must be text or bytes .*not undefined$/);
  expect(await said(() => one.get(odd(7)))).toMatch(/^key must be/);
  expect(await said(() => one.delete(odd({ prefx: 'a' })))).toMatch(/^keys must be a key, { prefix } or { from, to }/);
  expect(await said(() => one.delete({ prefix: odd(undefined) }))).toMatch(/^prefix must be/);
  expect(await said(() => one.range('a', { limit: Number.NaN }))).toMatch(/^limit must be a whole number, not NaN/);
  expect(await said(() => one.range('a', { sortBy: odd('size') }))).toMatch(/^sortBy must be one of .*, not "size"/);
  expect(await said(() => one.txn({ then: odd(put('a', 'b')) }))).toMatch(/^then must be a list, not an object/);
  expect(await said(() => one.put('a', 'b', { lease: 1.5 }))).toMatch(/^lease must be a whole number of 0 or more/);
  expect(await said(() => one.lease(0.5))).toMatch(/^ttlSeconds must be a whole number/);
  expect(await said(() => one.compact(Number.POSITIVE_INFINITY))).toMatch(/^revision must be/);
  expect(await said(() => one.lock(odd({ name: 'a' })))).toMatch(/^name must be text, not an object/);
  const { env } = app;
  expect(await said(() => connect(odd({ env, endpoint: 'a:1' })))).toMatch(/did you mean "endpoints"/);
  expect(await said(() => connect({ env, endpoints: odd(7410) }))).toMatch(/^endpoints must be .*, not 7410/);
  expect(await said(() => connect({ env, endpoints: [odd(7410)] }))).toMatch(
    /^endpoints must be .*, but it contains 7410/,
  );
  expect(await said(() => connect({ env, endpoints: ['a:1'], timeoutMs: Number.NaN }))).toMatch(/^timeoutMs must be/);
  // These errors come from the servers.
  expect(await said(() => one.put('', 'a'))).toBe('key is not provided');
  expect(await said(() => one.range('a', { revision: 1e9 }))).toBe('required revision is a future revision');
});
