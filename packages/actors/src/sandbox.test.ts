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
