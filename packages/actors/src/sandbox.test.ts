import { sandbox } from '@quorate/engines/testing';
import { expect, test, vi } from 'vitest';
import { defineActor, startActors } from './index.ts';

const DAY = 86_400_000;

const cart = defineActor('cart', {
  state: () => ({ items: 0, expirations: 0 }),
  calls: {
    add(self) {
      self.alarm('expire', { delayMs: DAY });
      return ++self.state.items;
    },
  },
  reads: { get: (self) => self.state },
  alarms: { expire: (self) => void ++self.state.expirations },
});

test('in a sandbox, actors on several instances keep their state and alarms through a crash', async () => {
  await using box = sandbox();
  const [first, second] = [box.instance(), box.instance()];
  const crashing = await startActors(first, { cart }, { shards: 8 });
  const surviving = await startActors(second, { cart }, { shards: 8 });
  await box.advance(60_000);
  const ids = [...'abcdefgh'];
  for (const id of ids) await crashing.cart(id).add();
  await box.crash(first);
  await box.advance(3 * DAY);
  const states = await Promise.all(ids.map((id) => surviving.cart(id).get()));
  expect(states).toEqual(ids.map(() => ({ items: 1, expirations: 1 })));
});

test('three idle days with every feature on two instances need few timers', async () => {
  await using box = sandbox();
  const report = vi.fn();
  let timers = 0;
  for (let i = 0; i < 2; i++) {
    const shared = box.instance();
    const { at } = shared.context.env.timers;
    shared.context.env.timers.at = (when, fn) => at(when, () => void (++timers && fn()));
    for (const name of 'abcde') shared.queue(name).work(() => {});
    void shared.outbox().relay(() => {});
    void shared.sagas('s', [{ name: 'step', run() {} }]).recover();
    await shared.cron('report', { cron: '0 3 * * *' }, report);
    await startActors(shared, { cart });
  }
  await box.advance(3 * DAY);
  expect(report).toHaveBeenCalledTimes(3);
  // A cron job looks at the clock every minute. One renewal every few seconds would take 100,000 timers.
  expect(timers / 2).toBeLessThan(10_000);
});

test('an instance starts after a crash without waiting for the lease', async () => {
  await using box = sandbox();
  const first = box.instance();
  await (await startActors(first, { cart }, { shards: 8 })).cart('a').add();
  await box.crash(first);
  const crashedAt = box.now().getTime();
  const [restarted] = await Promise.all([startActors(box.instance(), { cart }, { shards: 8 }), box.advance(2000)]);
  expect(box.now().getTime() - crashedAt).toBeLessThan(5000);
  await box.advance(20_000);
  expect(await restarted.cart('a').add()).toBe(2);
});

test('a subscription needs few timers while days pass, and follows its actor through a crash', async () => {
  await using box = sandbox();
  const [first, second] = [box.instance(), box.instance()];
  const { at } = first.context.env.timers;
  let timers = 0;
  first.context.env.timers.at = (when, fn) => at(when, () => void (++timers && fn()));
  await startActors(first, { cart }, { shards: 8 });
  const client = await startActors(second, { cart }, { clientOnly: true });
  await client.cart('a').add();
  const values = client.cart('a').get.subscribe();
  expect((await values.next()).value).toEqual({ items: 1, expirations: 0 });
  const expired = values.next();
  await box.advance(DAY);
  expect((await expired).value).toEqual({ items: 1, expirations: 1 });
  expect(timers).toBeLessThan(1000);
  const changed = values.next();
  await box.crash(first);
  await Promise.all([startActors(box.instance(), { cart }, { shards: 8 }), box.advance(20_000)]);
  await client.cart('a').add();
  expect((await changed).value).toEqual({ items: 2, expirations: 1 });
});
