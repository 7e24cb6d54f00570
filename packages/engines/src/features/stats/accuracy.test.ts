/** The figures stay right where the simple way to count would not. */
import { afterEach, beforeEach, expect, test } from 'vitest';
import { Coordinator } from '../../coordinator.ts';
import { viewOf } from '../../runtime/intercept.ts';
import { type Sandbox, sandbox } from '../../testing/sandbox.ts';
import { errorGroupOf } from './error-groups.ts';
import { writeStats } from './samples.ts';

const [MINUTE_MS, HOUR_MS, DAY_MS] = [60_000, 3_600_000, 86_400_000];
const START = Date.UTC(2027, 0, 8, 12, 0, 10);

let box: Sandbox;
let shared: Coordinator;
beforeEach(() => {
  box = sandbox({ now: START, ioMaxMs: 0 });
  shared = box.instance({ onWarning: () => {} });
});
afterEach(() => box.close());

const word = (n: number): string => String(n).replace(/\d/g, (digit) => 'abcdefghij'[Number(digit)]!);
const jobs = (length: number, dataOf: (n: number) => string) => Array.from({ length }, (_, n) => ({ data: dataOf(n) }));
const failWithData = ({ data }: { data: string }): never => {
  throw new Error(data);
};

function withClockError(errorMs: number): Coordinator {
  const { env, backend } = shared.context;
  const clock = { ...env.clock, monotonic: () => env.clock.monotonic(), wall: () => env.clock.wall() + errorMs };
  const now = async (): Promise<number> => env.clock.wall();
  return new Coordinator(
    viewOf(backend, (name) => (name === 'now' ? now : Reflect.get(backend, name))),
    viewOf(env, (name) => (name === 'clock' ? clock : Reflect.get(env, name))),
  );
}

test.each([-2 * HOUR_MS, 5 * MINUTE_MS, 400 * DAY_MS])(
  'scripts whose clock is off by %i ms count in the right minute, and delete no history',
  async (errorMs) => {
    await writeStats(shared.context, [{ kind: 'queue', name: 'mail', at: box.now(), added: 100 }]);
    for (let count = 0; count < 30; count++) {
      await box.advance(MINUTE_MS);
      const script = withClockError(errorMs);
      await script.queue('mail').add(0);
      await box.result(script.close());
    }
    const { points } = await shared.queue('mail').stats({ since: new Date(START) });
    expect(points.map(({ added }) => added)).toEqual([100, ...Array.from({ length: 30 }, () => 1)]);
  },
);

test('a frequent error has its own group although thousands of different ones came first', async () => {
  const mail = shared.queue<string>('mail');
  await mail.addMany([...jobs(2000, (n) => `bad name ${word(n)}`), ...jobs(300, () => 'database is down')]);
  mail.work(failWithData, { attemptsMax: 1, concurrentMax: 100 });
  await box.advance(MINUTE_MS);
  const { total, errors } = await box.instance().queue('mail').stats();
  expect(total.failed).toBe(2300);
  expect(errors.slice(0, 2)).toMatchObject([{ id: 'other' }, { message: 'database is down', count: 300 }]);
});

test('a new error gets its own group although the day has many that were more frequent', async () => {
  const mail = shared.queue<string>('mail');
  await mail.addMany(jobs(25 * 15, (n) => `bad name ${word(n % 25)}`));
  mail.work(failWithData, { attemptsMax: 1 });
  await box.advance(HOUR_MS);
  for (let count = 0; count < 40; count++) {
    await mail.add('disk full');
    await box.advance(MINUTE_MS);
  }
  const { errors } = await mail.stats({ since: new Date(START - 7 * DAY_MS) });
  expect(errors).toContainEqual(expect.objectContaining({ message: 'disk full', count: 40 }));
});

test('long messages have one group, whatever the length of their numbers', () => {
  const idOf = (order: number): string =>
    errorGroupOf({ name: 'Error', message: `order ${order} ${'is not valid, '.repeat(20)}` }).id;
  expect(new Set([7, 77, 7_777_777].map(idOf)).size).toBe(1);
});

test('the backlog is measured while all jobs hang', async () => {
  const mail = shared.queue<string>('mail');
  mail.work(({ signal }) => new Promise((resolve) => signal.addEventListener('abort', resolve)), { concurrentMax: 1 });
  for (let minute = 0; minute < 4; minute++) {
    await box.instance().queue('mail').addMany(jobs(10, word));
    await box.advance(MINUTE_MS);
  }
  const { points } = await mail.stats({ since: new Date(START) });
  expect(points.map(({ backlog }) => backlog)).toEqual([9, 19, 29, 39, undefined]);
});

test('producers measure the backlog while no worker runs', async () => {
  const events = shared.stream('events');
  await box.result(events.seek('mail', 'latest'));
  await shared.queue('mail').addMany(jobs(3, word));
  await shared.workflow('orders', async () => {}).start('a');
  await box.result(events.append([1, 2].map((body) => ({ key: 'a', body }))));
  await box.advance(MINUTE_MS);
  expect((await box.instance().admin.stats()).map(({ name, total }) => [name, total.backlog])).toEqual([
    ['mail', 3],
    ['events', 2],
    ['orders', 1],
  ]);
});

test('every run that begins is counted, however it begins', async () => {
  const digests = shared.workflow('digests', async (wf) => {
    await wf.receive('item', { timeoutMs: 1000 });
    await wf.sleep('send', 1000);
  });
  const parents = shared.workflow('parents', (wf) => wf.child('child', digests, undefined));
  const events = shared.stream('events');
  digests.on(events, () => ({ start: 'triggered' }), { from: 'earliest' });
  for (const each of [digests, parents]) each.work();
  await digests.start('plain');
  await parents.start('parent');
  await box.result(events.append([{ key: 'a', body: 0 }]));
  await digests.schedules.put('hourly', { everyMs: HOUR_MS });
  // A signal starts a run, another is left for the next run, and a third replaces that one after its end.
  for (const delayMs of [500, 10_000, HOUR_MS]) {
    await box.result(digests.signal('ann', 'item', 0, { startWith: null }));
    await box.advance(delayMs);
  }
  expect((await digests.stats({ since: new Date(START) })).total).toMatchObject({ added: 7, completed: 7 });
});

test('a script that adds jobs and ends within the minute measures the backlog', async () => {
  await shared.queue('mail').addMany(jobs(3, word));
  await box.result(shared.close());
  expect((await box.instance().queue('mail').stats()).total.backlog).toBe(3);
});
