import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import type { Coordinator } from '../../../coordinator.ts';
import { sandbox } from '../../../testing/sandbox.ts';
import { DAY } from '../workflow.fixture.ts';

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

test('idle time is skipped although a run waits for its key', async () => {
  await using box = sandbox();
  const shared = box.instance();
  const { timers } = shared.context.env;
  const { at } = timers;
  let fired = 0;
  timers.at = (when, fn) => at(when, () => void (++fired && fn()));
  const reminders = shared.workflow('reminders', (wf) => wf.sleep('wait', DAY));
  reminders.work();
  for (const id of ['first', 'second']) await reminders.start(id, undefined, { key: 'ann' });
  await box.advance(DAY / 2);
  expect(await reminders.counts()).toMatchObject({ waiting: 1, queued: 1 });
  // A poll every second would take 43,200 timers.
  expect(fired).toBeLessThan(500);
});

test('triggers and waits take effect once although the sandbox repeats every handler and replays every run', async () => {
  await using box = sandbox({ repeat: true });
  const shared = box.instance();
  const events = shared.stream<string>('events');
  const runs = shared.workflow('runs', async (wf) => {
    const { body } = await wf.waitFor('delivery', events, { key: wf.id, when: (event) => event.body === 'delivered' });
    return [body, await wf.receive('note'), await wf.receive('note', { timeoutMs: DAY })];
  });
  runs.work();
  runs.on(events, ({ key, body }) => (body === 'paid' ? { start: key } : { signal: key, name: 'note', value: body }));
  for (const body of ['paid', 'delivered']) await events.append([{ key: '7', body }]).then(() => box.advance(DAY));
  await box.advance(DAY);
  expect(await runs.result('7')).toEqual(['delivered', 'delivered', undefined]);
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

test('result() skips time until its promise settles, and no further', async () => {
  await using box = sandbox({ now: 0 });
  const orders = define(box.instance(), () => setImmediate());
  orders.work();
  await orders.start('7');
  await expect(box.result(orders.result('7', { waitMaxMs: DAY }))).rejects.toMatchObject({ code: 'timed-out' });
  expect(await box.result(orders.result('7'))).toBeUndefined();
  expect(+box.now() - 10 * DAY).toBeGreaterThanOrEqual(0);
  expect(+box.now() - 10 * DAY).toBeLessThan(1000);
});

test('result() waits days for the reply to a request, in a run that restarts and is replayed', async () => {
  await using box = sandbox({ repeat: true });
  const rounds = box.instance().workflow('rounds', async (wf, round: number) => {
    const question = await wf.request('ask');
    await wf.sleep('think', 3 * DAY);
    await question.reply(round);
    return wf.restart(round + 1);
  });
  rounds.work();
  await rounds.start('7', 1);
  const other = box.instance().admin.workflow('rounds');
  for (const round of [1, 2]) expect(await box.result(other.request('7', 'ask', null))).toBe(round);
});

test('result() rejects if the sandbox is closed first', async () => {
  const box = sandbox();
  const pending = expect(box.result(new Promise(() => {}))).rejects.toMatchObject({ code: 'closed' });
  await box.close();
  await pending;
});

test.each([
  { repeat: false, expected: 1 },
  { repeat: true, expected: 0 },
])('repeat: $repeat, and a function that depends on what a step has changed', async ({ repeat, expected }) => {
  await using box = sandbox({ repeat });
  const faulty = box.instance().workflow('faulty', async (wf) => {
    let total = 0;
    await wf.step('add', () => void total++);
    return total;
  });
  faulty.work();
  await faulty.start('7');
  expect(await box.result(faulty.result('7'))).toBe(expected);
});

test('repeat makes a function that is not deterministic stuck', async () => {
  await using box = sandbox({ repeat: true });
  let executions = 0;
  const faulty = box.instance({ onWarning() {} }).workflow('faulty', (wf) => wf.step(`${++executions}`, () => {}));
  faulty.work();
  await faulty.start('7');
  await expect(box.result(faulty.result('7'))).rejects.toMatchObject({ reason: 'run-stuck' });
});

test('sql must be a PGlite database', () => {
  expect(() => sandbox({ sql: 'postgres://localhost' as never })).toThrow('sql must be a PGlite database');
});
