import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import type { Coordinator } from '../../coordinator.ts';
import { sandbox } from '../../testing/sandbox.ts';
import { DAY } from './workflow.fixture.ts';

const define = (shared: Coordinator, work: (key: string) => unknown) =>
  shared.workflow('orders', async (wf) => {
    await wf.step('reserve', ({ key }) => work(key));
    await wf.sleep('cool off', 3 * DAY);
    await wf.step('charge', ({ key }) => work(key));
    return wf.receive('review', { timeoutMs: 7 * DAY });
  });

test('a test skips days, while steps await real I/O', async () => {
  await using box = sandbox({ now: 0 });
  const days: number[] = [];
  const orders = define(box.instance(), () => setImmediate().then(() => days.push(Math.round(+box.now() / DAY))));
  orders.work();
  await orders.start('7');
  await box.advance(9 * DAY);
  expect({ days, state: (await orders.get('7'))?.state }).toEqual({ days: [0, 3], state: 'waiting' });
  await box.advance(2 * DAY);
  expect((await orders.get('7'))?.steps.at(-1)?.state).toBe('timed-out');
});

test('after a crash, another instance repeats only the step that was running', async () => {
  await using box = sandbox();
  const keys: string[] = [];
  const first = box.instance();
  const doomed = define(first, (key) => keys.push(key) === 2 && box.crash(first));
  doomed.work();
  await doomed.start('7');
  await box.advance(3 * DAY + 1000);
  const orders = define(box.instance(), (key) => keys.push(key));
  orders.work();
  await orders.signal('7', 'review', 5);
  await box.advance(60_000);
  expect([await orders.result('7'), keys]).toEqual([5, [expect.not.stringMatching(keys[1]!), keys[1], keys[1]]]);
});

test('repeat runs each step twice under one key', async () => {
  await using box = sandbox({ repeat: true });
  const keys: string[] = [];
  const orders = define(box.instance(), (key) => keys.push(key));
  orders.work();
  await orders.start('7');
  await box.advance(DAY);
  expect(keys).toEqual([expect.any(String), keys[0]]);
});
