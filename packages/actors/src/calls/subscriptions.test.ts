import { expect, expectTypeOf, test } from 'vitest';
import { defineActor } from '../index.ts';
import { counter, latch, next, one, times, two } from '../simulation/counter.fixture.ts';
import { Fleet, LEASE_MS, type Process } from '../simulation/fleet.fixture.ts';

/** Collects the counts of an actor in a process. */
function follow(process: Process<{ counter: typeof counter }>, id: string, signal?: AbortSignal) {
  const counts: number[] = [];
  const ended = process.begin(async (actors) => {
    for await (const count of actors.counter(id, { signal }).count.subscribe()) counts.push(count);
  });
  return { counts, ended };
}

test('a subscriber gets the current result, and then each committed change of it', async () => {
  const { fleet, a, b, id } = await two();
  expectTypeOf(a.actors.counter(id).count.subscribe).returns.toEqualTypeOf<AsyncGenerator<number, void>>();
  const { counts } = follow(b, id);
  await fleet.wait(50);
  await a.run((actors) => actors.counter(id).write('the count stays'));
  next(a, 'actors.commit', { delayMs: 500 });
  void a.begin((actors) => actors.counter(id).add(2));
  await fleet.wait(400);
  expect(counts).toEqual([0]);
  await fleet.wait(200);
  await a.run((actors) => actors.counter(id).remove());
  await fleet.wait(20);
  expect(counts).toEqual([0, 2, 0]);
});

test('a slow subscriber skips to the latest value, and does not delay a fast one', async () => {
  const { fleet, a, b, id } = await two();
  const fast = follow(b, id);
  const slow = await b.run((actors) => ({ values: actors.counter(id).count.subscribe() }));
  expect(await b.run(() => slow.values.next())).toMatchObject({ value: 0 });
  for (let count = 0; count < 3; count++) {
    await a.run((actors) => actors.counter(id).add());
    await fleet.wait(20);
  }
  expect([fast.counts, (await b.run(() => slow.values.next())).value]).toEqual([[0, 1, 2, 3], 3]);
});

test('a subscription survives passivation, a hand-over, a crash and a time without hosts', async () => {
  const options = { idleMs: 100, timeoutMs: 500 };
  const { fleet, a, b, id } = await two(options);
  const client = await fleet.start('c', { counter }, { ...options, clientOnly: true });
  const { counts } = follow(client, id);
  const addAt = async (host: typeof a): Promise<void> => {
    await fleet.wait(500);
    await host.run((actors) => actors.counter(id).add());
    await fleet.wait(400);
  };
  await addAt(a);
  await a.run((actors) => actors.close());
  await addAt(b);
  b.node.kill();
  await fleet.wait(25_000);
  await addAt(await fleet.start('d', { counter }, options));
  expect(counts).toEqual([0, 1, 2, 3]);
});

test('the subscribers of one read share a poll, which does not count against the mailbox', async () => {
  const { fleet, a, b, id } = await two({ mailboxMax: 2 });
  const subscribers = times(200, () => follow(b, id));
  await fleet.wait(LEASE_MS / 2);
  expect((await fleet.inspect()).processes.map(({ subscriptions }) => subscriptions)).toEqual([1, 0]);
  await a.run((actors) => actors.counter(id).add());
  await fleet.wait(20);
  expect(new Set(subscribers.map(({ counts }) => String(counts)))).toEqual(new Set(['0,1']));
});

test('a subscription ends with its signal, with its iterator, or when the actors close', async () => {
  const { fleet, a } = await one();
  const stop = new AbortController();
  const [aborted, closed] = [follow(a, 'x', stop.signal), follow(a, 'x')];
  await a.run(async (actors) => {
    const values = actors.counter('x').count.subscribe();
    await values.next();
    expect(await Promise.all([values.next(), values.return()])).toMatchObject([{ done: true }, { done: true }]);
  });
  await a.run(() => stop.abort());
  await fleet.settle(aborted.ended);
  const closingAt = fleet.world.nowMs;
  await a.run((actors) => actors.close());
  await fleet.settle(closed.ended);
  expect(fleet.world.nowMs - closingAt).toBeLessThan(1000);
});

test('a read runs again only after a commit, also one that happens while it runs, and its error ends the loop', async () => {
  const release = latch();
  let runs = 0;
  const gauge = defineActor('gauge', {
    state: () => 0,
    calls: { set: (self, value: number) => (self.state = value) },
    reads: {
      async tens(self) {
        runs += 1;
        if (self.state === 1) await release.opened;
        if (self.state < 0) throw new RangeError('negative');
        return Math.floor(self.state / 10);
      },
    },
  });
  const fleet = new Fleet();
  const a = await fleet.start('a', { gauge }, { ttlMs: 1e6 });
  const values: number[] = [];
  const ended = a.begin(async (actors) => {
    for await (const value of actors.gauge('g').tens.subscribe()) values.push(value);
  });
  await fleet.wait(50_000);
  expect(runs).toBe(1);
  for (const value of [1, 10]) await a.run((actors) => actors.gauge('g').set(value));
  await a.run(release.open);
  await fleet.wait(20);
  expect(values).toEqual([0, 1]);
  await a.run((actors) => actors.gauge('g').set(-1));
  await expect(fleet.settle(ended)).rejects.toMatchObject({ name: 'RangeError' });
});

test('a subscription that gets no first value fails like a read', async () => {
  const client = await new Fleet().start('c', { counter }, { clientOnly: true, timeoutMs: 300 });
  await expect(client.run((actors) => actors.counter('x').count.subscribe().next())).rejects.toMatchObject({
    code: 'timed-out',
  });
});
