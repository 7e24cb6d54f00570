import { describe, expect, test } from 'vitest';
import { type App, SimCluster } from '../../node/cluster.fixture.ts';
import type { Client } from '../index.ts';

const scenario = (name: string, run: (app: App, one: Client, two: Client) => Promise<void>): void => {
  test(name, async () => {
    const cluster = new SimCluster();
    await cluster.run(async (app) => run(app, await app.connect(), await app.connect()));
  });
};

describe('closing a client', () => {
  scenario(
    'immediately releases what its recipes hold, under their own leases or the caller’s',
    async (app, one, two) => {
      const lease = await one.lease(60);
      await one.put('for a minute', '', { lease });
      const held = [
        await one.lock('own'),
        await one.lock('shared', { lease }),
        await one.election('boss').campaign('one'),
        await one.semaphore('pool', 1).acquire(),
      ];
      void one
        .doubleBarrier('phase', 2)
        .enter()
        .catch(() => {});
      const next = [two.lock('own'), two.lock('shared'), two.election('boss').campaign('two')];
      await app.sleep(100);
      const closedAt = app.env.clock.monotonic();
      await one.close();
      for (const { signal } of held) expect(signal.reason).toMatchObject({ code: 'lease-lost' });
      await Promise.all(next);
      expect(await two.semaphore('pool', 1).tryAcquire()).toBeDefined();
      expect((await two.range({ prefix: 'phase/' })).count).toBe(0);
      expect(app.env.clock.monotonic() - closedAt).toBeLessThan(500);
      expect(await two.get('for a minute')).toBeDefined();
      // Releasing again is harmless.
      for (const holding of held) await holding.release();
    },
  );

  scenario('rejects pending and later calls with `stopped`', async (app, one, two) => {
    const lease = await two.lease(60);
    await two.lock('own', { lease });
    await two.barrier('gate').raise();
    const outcomes: Promise<string>[] = [];
    const note = (...waits: Promise<unknown>[]): void => {
      for (const wait of waits)
        outcomes.push(
          wait.then(
            () => 'a result',
            (error) => error.code,
          ),
        );
    };
    const begin = (client: Client): void => {
      note(
        client.lock('own'),
        client.election('own').campaign('me'),
        client.semaphore('own', 1).acquire(),
        client.barrier('gate').wait(),
        client.doubleBarrier('phase', 2).enter(),
        client.election('own').observe().next(),
        client.get('own'),
      );
    };
    // Some calls are queued, some wait for their lease, and some have not started.
    const closing: Promise<void>[] = [];
    for (const ms of [0, 1, 2, 3, 5, 100]) {
      const client = await app.connect();
      begin(client);
      await app.sleep(ms);
      closing.push(client.close());
      begin(client);
      note(client.ready(), client.lease(10), client.cluster.members(), client.scan('own').next());
    }
    await Promise.all(closing);
    const codes = await Promise.all(outcomes);
    // Calls that completed earlier keep their result.
    expect(new Set(codes.filter((code) => code !== 'a result'))).toEqual(new Set(['stopped']));
    await app.sleep(100);
    expect(await one.cluster.leases()).toEqual([lease.id]);
    expect((await one.range({ prefix: '' })).count).toBe(2);
  });

  scenario('rejects aborted calls immediately, whether made before or during the close', async (app, one, two) => {
    const lease = await two.lease(60);
    await two.lock('own', { lease });
    const user = new AbortController();
    const { signal } = user;
    const before = one.lock('own', { signal });
    await app.sleep(100);
    app.cluster.world.net.partition(['app'], app.cluster.names);
    const closing = one.close();
    const given = [before, one.lock('own', { signal }), one.tryLock('own', { signal })].map((wait) =>
      wait.catch((error) => error.code),
    );
    await app.sleep(100);
    const abortedAt = app.env.clock.monotonic();
    user.abort();
    expect(await Promise.all(given)).toEqual(['aborted', 'aborted', 'aborted']);
    expect(app.env.clock.monotonic() - abortedAt).toBeLessThan(600);
    const nonsense = one.lock('own', { signal: 'now' as unknown as AbortSignal });
    await expect(nonsense).rejects.toMatchObject({ code: 'invalid-request' });
    await closing;
  });

  scenario('finishes quickly when no server responds', async (app, one) => {
    await one.lock('job');
    app.cluster.world.net.partition(['app'], app.cluster.names);
    const closedAt = app.env.clock.monotonic();
    await one.close();
    expect(app.env.clock.monotonic() - closedAt).toBeLessThan(2000);
  });
});

scenario('an aborted wait leaves no key or lease, whenever it is aborted', async (app, one, two) => {
  const lease = await two.lease(3600);
  await two.lock('job', { lease });
  const random = app.env.random.stream('test');
  const given = Array.from({ length: 200 }, async (_, i) => {
    const user = new AbortController();
    const options = { signal: user.signal, ttlSeconds: 3600 };
    const waiting = i % 2 === 0 ? one.lock('job', options) : one.doubleBarrier('phase', 1000).enter(options);
    await app.sleep(random.float() * 12);
    user.abort();
    await expect(waiting).rejects.toMatchObject({ code: 'aborted' });
  });
  await Promise.all(given);
  expect(await two.cluster.leases()).toEqual([lease.id]);
  expect((await two.range({ prefix: '' })).count).toBe(1);
});
