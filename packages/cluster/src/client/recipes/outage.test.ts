import { describe, expect, test } from 'vitest';
import { type App, addressOf, SimCluster } from '../../node/cluster.fixture.ts';
import { type Client, connect } from '../index.ts';

const scenario = (name: string, run: (app: App, one: Client, two: Client) => Promise<void>): void => {
  test(name, async () => {
    const cluster = new SimCluster();
    await cluster.run(async (app) => run(app, await app.connect(), await app.connect()));
  });
};

/** Longer than the call timeout and than the leases of waiters. */
async function away(app: App): Promise<void> {
  const nodes = app.cluster.names.slice(1).map((name) => app.cluster.world.node(name));
  for (const node of nodes) node.kill();
  await app.sleep(15_000);
  for (const node of nodes) node.restart();
}

describe('after a cluster outage', () => {
  scenario('a pending lock, election or semaphore call succeeds', async (app, one, two) => {
    const held = await one.lock('job', { ttlSeconds: 60 });
    const office = await one.election('boss').campaign('one', { ttlSeconds: 60 });
    const permit = await one.semaphore('pool', 1).acquire({ ttlSeconds: 60 });
    const waiting = [two.lock('job'), two.election('boss').campaign('two'), two.semaphore('pool', 1).acquire()];
    await app.sleep(100);
    await away(app);
    await app.sleep(2000);
    for (const holding of [held, office, permit]) await holding.release();
    for (const holding of await Promise.all(waiting)) expect(holding.signal.aborted).toBe(false);
  });

  scenario(
    'a lock, election, semaphore or double barrier call made during the outage succeeds',
    async (app, one, two) => {
      const back = away(app);
      await app.sleep(100);
      const asked = [
        one.lock('job'),
        one.election('boss').campaign('one'),
        one.semaphore('pool', 1).acquire(),
        one.doubleBarrier('phase', 2).enter(),
        two.doubleBarrier('phase', 2).enter(),
      ];
      const user = new AbortController();
      const impatient = one.lock('job', { signal: user.signal }).catch((error) => error.code);
      await app.sleep(12_000);
      user.abort();
      expect(await impatient).toBe('aborted');
      await back;
      await Promise.all(asked);
      expect((await one.range({ prefix: 'job/' })).count).toBe(1);
    },
  );

  scenario('leaving a double barrier during the outage can be aborted', async (app, one, two) => {
    const [inside] = await Promise.all([one.doubleBarrier('phase', 2).enter(), two.doubleBarrier('phase', 2).enter()]);
    const back = away(app);
    const user = new AbortController();
    const leaving = inside.leave({ signal: user.signal }).catch((error) => error.code);
    await app.sleep(7000);
    user.abort();
    const abortedAt = app.env.clock.monotonic();
    expect(await leaving).toBe('aborted');
    expect(app.env.clock.monotonic() - abortedAt).toBeLessThan(600);
    await back;
  });

  scenario('a barrier waiter passes, even if it began waiting during the outage', async (app, one, two) => {
    await one.barrier('gate').raise();
    const early = two.barrier('gate').wait();
    await app.sleep(100);
    const back = away(app);
    await app.sleep(1000);
    const late = two.barrier('gate').wait();
    await back;
    await app.sleep(1000);
    await one.barrier('gate').lower();
    await Promise.all([early, late]);
  });

  scenario('an election observer sees the next leader', async (app, one, two) => {
    const seen: (string | undefined)[] = [];
    void (async () => {
      for await (const leader of two.election('boss').observe()) seen.push(leader?.text);
    })().catch(() => seen.push('ended'));
    await app.sleep(50);
    const first = await one.election('boss').campaign('first', { ttlSeconds: 60 });
    // The query for the next leader reaches no server.
    const resigned = first.resign().catch(() => {});
    await app.sleep(1);
    await away(app);
    await resigned;
    await app.sleep(1000);
    await one.election('boss').campaign('second');
    await app.sleep(100);
    expect(seen.at(-1)).toBe('second');
  });
});

scenario('a lowered barrier releases a partitioned waiter, even after compaction', async (app, one) => {
  const { world, names } = app.cluster;
  const worker = world.node('worker');
  worker.start(() => {});
  const barrier = one.barrier('gate');
  await barrier.raise();
  const waiting = worker.call(async (env) => {
    const client = await connect({ env, endpoints: names.map(addressOf) });
    await client.barrier('gate').wait();
  });
  await app.sleep(200);
  const cut = world.net.partition(['worker'], names);
  await barrier.lower();
  await barrier.raise();
  await one.compact((await one.put('done', '')).revision);
  await app.sleep(6000);
  cut[Symbol.dispose]();
  await waiting;
});
