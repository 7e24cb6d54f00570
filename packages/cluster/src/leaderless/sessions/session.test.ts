import { describe, expect, test } from 'vitest';
import type { StoreOptions } from '../api/store-options.ts';
import type { DataNode } from '../data-node.ts';
import { SimApps } from '../testing/apps.fixture.ts';
import { Session } from './session.ts';

const KINDS: readonly StoreOptions[] = [{}, { replicas: 3, copies: 1, answers: 1 }];

async function gathered(options: StoreOptions): Promise<SimApps> {
  const apps = new SimApps('abc');
  await apps.untilAllMet();
  for (const name of apps.names) apps.begin(name, async (node) => node.store('names', options));
  await apps.world.run({ forMs: 20_000 });
  return apps;
}

describe.each(KINDS)('with %j', (options) => {
  const carts = (node: DataNode) => node.store('carts', { ...options, type: 'set' });
  const logins = (node: DataNode) => node.store('logins', { ...options, type: 'expiring' });

  test('a session from across a network partition is rejected until it heals, and never sees older data', async () => {
    const apps = await gathered(options);
    await apps.within('a', (node) => Promise.all([carts(node).add('ann', 'tea'), logins(node).set('ann', true)]));
    await apps.world.run({ forMs: 100 });
    const cut = apps.world.net.partition(['a'], ['b', 'c']);
    await apps.world.run({ forMs: 4000 });
    const session = new Session();
    await apps.within('a', (node) => carts(node).remove('ann', 'tea', { session }));
    await apps.within('a', (node) => logins(node).delete('ann', { session }));

    const inB = <T>(read: (node: DataNode, session?: Session) => Promise<T>, token?: string): Promise<T> =>
      apps.within('b', (node) => read(node, node.session(token)));
    const cart = (node: DataNode, session?: Session) => carts(node).get('ann', { session });
    const login = (node: DataNode, session?: Session) => logins(node).get('ann', { session });
    expect([await inB(cart), await inB(login)]).toEqual([['tea'], true]);
    const refusal = { code: 'unavailable', retryable: true, outcome: 'not-applied' };
    await expect(inB(cart, session.token)).rejects.toMatchObject(refusal);
    await expect(inB(login, session.token)).rejects.toThrow(
      '"ann" cannot be read: its session has seen a newer version',
    );

    cut[Symbol.dispose]();
    const patiently = (node: DataNode, session?: Session) => carts(node).get('ann', { session, timeoutMs: 60_000 });
    expect(await inB(patiently, session.token)).toEqual([]);
    await apps.world.run({ forMs: 10_000 });
    expect(await inB(login, session.token)).toBeUndefined();
  });

  test("keys() reflects the session's creations and deletions", async () => {
    const apps = await gathered(options);
    for (const store of [carts, logins]) {
      const put = (node: DataNode, key: string, session?: Session) =>
        store === carts ? carts(node).add(key, 'tea', { session }) : logins(node).set(key, true, { session });
      const inB = (token?: string, timeoutMs?: number): Promise<string[]> =>
        apps.within('b', (node) => store(node).keys('', { session: node.session(token), timeoutMs }));
      await apps.within('a', (node) => put(node, 'old'));
      await apps.world.run({ forMs: 100 });
      const cut = apps.world.net.partition(['a'], ['b', 'c']);
      await apps.world.run({ forMs: 4000 });
      const [maker, deleter] = [new Session(), new Session()];
      await apps.within('a', (node) => put(node, 'new', maker));
      await apps.within('a', async (node) => store(node).delete('old', { session: deleter }));
      expect(await inB()).toEqual(['old']);
      for (const { token } of [maker, deleter]) await expect(inB(token)).rejects.toMatchObject({ code: 'unavailable' });

      cut[Symbol.dispose]();
      expect(await inB(deleter.token, 60_000)).not.toContain('old');
      expect(await inB(maker.token, 60_000)).toContain('new');
      await apps.within('b', async (node) => store(node).delete('new', { session: node.session(maker.token) }));
      await apps.world.run({ forMs: 12_000 });
      expect(await inB(maker.token)).toEqual([]);
    }
  });

  test('changes of an expiring store are reported', async () => {
    const apps = await gathered(options);
    const heard: string[] = [];
    apps.begin('b', async (node) => {
      for await (const { key } of logins(node).changes()) heard.push(key);
    });
    const after = async (call: (store: ReturnType<typeof logins>) => Promise<unknown>): Promise<string[]> => {
      await apps.world.run({ forMs: 100 });
      await apps.within('a', (node) => call(logins(node)));
      await apps.world.run({ forMs: 100 });
      return heard.splice(0);
    };
    expect(await after((store) => store.set('ann', true, { ttlMs: 5000 }))).toEqual(['ann']);
    expect(await after((store) => store.touch('ann', { ttlMs: 9000 }))).toEqual(['ann']);
    expect(await after((store) => store.delete('ann'))).toEqual(['ann']);
  });

  test('waiting calls of a session keep their order, and a counter that it deleted stays deleted', async () => {
    const apps = await gathered(options);
    const counts = (node: DataNode) => node.store('counts', { ...options, type: 'counter' });
    await apps.within('b', (node) => Promise.all([counts(node).add('k', 1000), carts(node).add('k', 'old')]));
    await apps.world.run({ forMs: 100 });
    const session = new Session();
    const cut = apps.world.net.partition(['a'], ['b', 'c']);
    await apps.world.run({ forMs: 4000 });
    await apps.within('a', (node) =>
      Promise.all([counts(node).delete('k', { session }), carts(node).add('k', 'tea', { session })]),
    );
    const how = { session, timeoutMs: 60_000 };
    apps.begin('b', (node) =>
      Promise.all([counts(node).add('k', 1, how), carts(node).delete('k', how), carts(node).add('k', 'milk', how)]),
    );
    cut[Symbol.dispose]();
    await apps.world.run({ forMs: 30_000 });
    const found = await apps.within('c', (node) => Promise.all([counts(node).get('k'), carts(node).get('k')]));
    expect(found).toEqual([1, ['milk']]);
  });

  test('a set replaces the value that the session has just set in another process', async () => {
    const apps = await gathered(options);
    let token = '';
    for (const name of 'abcabc')
      await apps.within(name, async (node) => {
        const session = node.session(token);
        await node.store('names', options).set('ann', name, { session });
        ({ token } = session);
      });
    await apps.world.run({ forMs: 100 });
    expect(await apps.within('a', (node) => node.store('names', options).getAll('ann'))).toEqual(['c']);
  });
});

test('a token fits into a cookie regardless of the number of keys, and reveals neither keys nor values', async () => {
  const apps = await gathered({});
  const session = new Session();
  for (let i = 0; i < 200; i++)
    await apps.within('abc'[i % 3]!, (node) => node.store('names').set(`secret ${i % 50}`, 'secret', { session }));
  expect(session.token).toMatch(/^[\w-]{100,1500}$/);
  expect(atob(session.token.replaceAll('-', '+').replaceAll('_', '/'))).not.toContain('secret');
  expect(new Session(session.token).token).toBe(session.token);
});

test.each(['?', 'AA', 'AQ1', 'AQAAAAAAAAAAAw', 7 as unknown as string])('%j is not a valid token', (token) => {
  expect(() => new Session(token)).toThrow('this is not a valid session token: start a new session');
});

test('unknown or invalid options are rejected by name', async () => {
  const node = (await gathered({})).node('a');
  expect(() => node.store('a', { replica: 3 } as never)).toThrow('unknown "replica" (did you mean "replicas"?)');
  await expect(node.store('a').set('k', 1, { ttlMs: 5 } as never)).rejects.toThrow('unknown "ttlMs"');
  await expect(node.store('a').get('k', { timeoutMs: Number.NaN })).rejects.toThrow('timeoutMs must be a number');
  await expect(node.store('a').get('k', { session: 'AQ' as never })).rejects.toThrow('node.session(token)');
  await expect(node.store('b', { type: 'expiring' }).set('k', 1, { ttl: 5 } as never)).rejects.toThrow('"ttlMs"?');
  await expect(node.store('c', { type: 'text' }).get('k', { session: new Session() })).rejects.toThrow('text stores');
});

describe.each(['register', 'expiring'] as const)('a write to a %s store that has not arrived yet', (type) => {
  const names = (node: DataNode) => node.store('names', { type, waitForPeers: false });
  const others = Array.from({ length: 20 }, (_, at) => `other ${at}`);

  /** Runs `code` in another process, with the session of that write. */
  async function behind<T>(code: (store: ReturnType<typeof names>, session: Session) => Promise<T>): Promise<T> {
    const apps = new SimApps('ab');
    await apps.untilAllMet();
    await apps.within('a', (node) => names(node).setMany([...others, 'ann'].map((key) => [key, 'old'])));
    await apps.world.run({ forMs: 100 });
    apps.world.net.degrade({ bytesPerMs: 1 });
    const session = new Session();
    await apps.within('a', (node) => names(node).set('ann', 'new', { session }));
    return apps.within('b', (node) => code(names(node), node.session(session.token)));
  }

  test('no call overtakes a write that waits for it', async () => {
    const found = await behind(async (store, session) => {
      const calls = [store.set('ann', 'first', { session }), store.get('ann'), store.set('ann', 'second')];
      return [(await Promise.all(calls))[1], await store.get('ann')];
    });
    expect(found).toEqual(['first', 'second']);
  });

  test('a write that waits for it stores the value as it was at the call', async () => {
    const found = await behind(async (store, session) => {
      const cart = ['tea'];
      const written = store.set('ann', cart, { session });
      cart.pop();
      return written.then(() => store.get('ann'));
    });
    expect(found).toEqual(['tea']);
  });

  test('no call is delayed beyond its own timeoutMs', async () => {
    const calls = await behind((store, session) =>
      Promise.allSettled([store.set('ann', 1, { session }), store.set('ann', 2, { timeoutMs: 1 })]),
    );
    expect(calls).toMatchObject([{ status: 'fulfilled' }, { reason: { code: 'unavailable', outcome: 'not-applied' } }]);
  });

  test('a read that waits for it does not delay other calls', async () => {
    const found = await behind((store, session) => Promise.all([store.get('ann', { session }), store.get('ann')]));
    expect(found).toEqual(['new', 'old']);
  });

  test('a bulk read sees it, even after more keys than a session tracks', async () => {
    expect((await behind((store, session) => store.getMany([...others, 'ann'], { session }))).at(-1)).toBe('new');
  });
});
