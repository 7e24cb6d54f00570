import { afterEach, beforeEach, expect, test } from 'vitest';
import type { Coordinator } from '../../coordinator.ts';
import { type Sandbox, sandbox } from '../../testing/sandbox.ts';
import { writeStats } from '../stats/samples.ts';

const MINUTE_MS = 60_000;
const PATIENT = { attemptsMax: 100 };

let box: Sandbox;
let shared: Coordinator;
let isDown: boolean;
beforeEach(() => {
  box = sandbox({ now: Date.UTC(2027, 0, 8, 12, 0, 10), ioMaxMs: 0 });
  shared = box.instance({ onWarning: () => {} });
  isDown = true;
});
afterEach(() => box.close());

function call(): void {
  if (isDown) throw new Error('HTTP 503');
}

/** As another process sees them, without their counts. */
async function problemsAfter(minutes: number): Promise<string[]> {
  await box.advance(minutes * MINUTE_MS);
  const all = await box.result(box.instance().admin.problems());
  return all.map(({ severity, name, message, error }) => `${severity} ${name}: ${message} (${error})`);
}

test('runs that keep retrying a step are an error, and list that error, until the step succeeds', async () => {
  const orders = shared.workflow('orders', async (wf) => {
    await wf.step('reserve', () => {});
    await wf.step('charge', call, PATIENT);
    await wf.receive('shipped');
  });
  orders.work();
  for (const id of ['1', '2']) await orders.start(id);
  const failing = [
    expect.stringMatching(/^error orders: \d+ failed attempts of step "charge" and no success since \(HTTP 503\)$/),
  ];
  expect(await problemsAfter(1)).toEqual(failing);
  expect(await problemsAfter(17)).toEqual(failing);
  const errors = async () => (await orders.list('waiting')).runs.map(({ retrying }) => retrying?.message);
  expect(await errors()).toEqual(['HTTP 503', 'HTTP 503']);
  isDown = false;
  expect(await problemsAfter(11)).toEqual([]);
  expect(await errors()).toEqual([undefined, undefined]);
});

test('a queue and a consumer group that keep retrying are errors, until their work is done', async () => {
  const [mail, events] = [shared.queue('mail'), shared.stream('events')];
  mail.work(call, PATIENT);
  events.consume('totals', call);
  events.consume('audit', () => {});
  await box.result(Promise.all([mail.add(0), events.append([{ key: 'a', body: 0 }])]));
  expect(await problemsAfter(2)).toEqual(
    ['mail', 'events'].map((name) => expect.stringMatching(`^error ${name}: \\d failed attempts and no success`)),
  );
  isDown = false;
  expect(await problemsAfter(3)).toEqual([]);
});

test.each([
  { retried: 4, completed: 0, expected: [] },
  { retried: 20, completed: 500, expected: [] },
  { retried: 20, completed: 10, expected: ['warning mail: 20 failed attempts in 10 minutes (slow)'] },
])('$retried retries beside $completed successes', async ({ retried, completed, expected }) => {
  await shared.queue('mail').add(0, { delayMs: 60 * MINUTE_MS });
  const half = { completed: completed / 2, errors: [{ error: new Error('slow'), retried: retried / 2 }] };
  const times = [new Date(box.now().getTime() - MINUTE_MS), box.now()];
  await writeStats(
    shared.context,
    times.map((at) => ({ kind: 'queue', name: 'mail', at, ...half }) as const),
  );
  expect(await problemsAfter(1)).toEqual(expected);
  expect(await problemsAfter(10)).toEqual([]);
});

test.each([0, 49_800])('jobs that succeed after a few seconds of failures are no problem (at %i ms)', async (ms) => {
  const mail = shared.queue('mail');
  await mail.add(0, { delayMs: 60 * MINUTE_MS });
  mail.work(({ attempt }) => attempt < 3 && call());
  await box.advance(ms);
  await mail.addMany(Array.from({ length: 10 }, () => ({ data: 0 })));
  for (let checks = 0; checks < 9; checks++) expect(await problemsAfter(0.25)).toEqual([]);
});

test('work that waits long for each retry is an error all the time', async () => {
  const slow = { ...PATIENT, retryDelayMs: () => 30 * MINUTE_MS };
  const [mail, events] = [shared.queue('mail'), shared.stream('events', { partitions: 64 })];
  const orders = shared.workflow('orders', (wf) => wf.step('charge', call, slow));
  mail.work(call, slow);
  orders.work();
  events.consume('totals', call, slow);
  for (const id of 'abcdefgh')
    await box.result(Promise.all([mail.add(0), orders.start(id), events.append([{ key: id, body: 0 }])]));
  for (let checks = 0; checks < 5; checks++)
    expect((await problemsAfter(14)).filter((each) => each.includes('no success since'))).toHaveLength(3);
});

test('one job that keeps failing among successes is a warning', async () => {
  const mail = shared.queue<boolean>('mail');
  mail.work(({ data }) => data && call(), PATIENT);
  await mail.add(true);
  await mail.addMany(Array.from({ length: 20 }, () => ({ data: false, delayMs: 100_000 })));
  expect(await problemsAfter(2)).toEqual([expect.stringMatching(/^warning mail: \d failed attempts in 10 minutes/)]);
});

test('failures are reported for an hour, even if their jobs and runs are not kept', async () => {
  const orders = shared.workflow('orders', async () => call());
  orders.work({ keepMs: 0 });
  shared.queue('mail').work(call, { attemptsMax: 1, keepDeadMs: 0 });
  await Promise.all([orders.start('1'), shared.queue('mail').add(0)]);
  expect(await problemsAfter(2)).toEqual([
    'error mail: 1 dead letter and no recent success (HTTP 503)',
    'error orders: 1 failed run and no recent success (HTTP 503)',
  ]);
  expect(await problemsAfter(60)).toEqual([]);
});

test('dead letters are reported with their most frequent error', async () => {
  const mail = shared.queue<string>('mail');
  await mail.addMany(['no user 1', 'no user 2', 'disk full'].map((data) => ({ data })));
  mail.work(({ data }) => Promise.reject(new Error(data)), { attemptsMax: 1, concurrentMax: 1 });
  expect(await problemsAfter(1)).toEqual(['error mail: 3 dead letters (no user 2)']);
});

test.each(['queue', 'workflow'] as const)(
  'a schedule whose %s has failed is an error until one succeeds',
  async (kind) => {
    const owner = kind === 'queue' ? shared.queue('reports') : shared.workflow('reports', async () => call());
    if ('start' in owner) owner.work();
    else owner.work(call, { attemptsMax: 1 });
    await box.result(owner.schedules.put('acme', { cron: '*/5 * * * *' }));
    const noun = kind === 'queue' ? 'job' : 'run';
    const expected = `error reports: 1 schedule whose last ${noun} failed (acme@2027-01-08T12:10:00.000Z: HTTP 503)`;
    expect(await problemsAfter(11)).toContain(expected);
    expect((await owner.schedules.list()).schedules).toMatchObject([
      { last: { outcome: 'started', failure: 'HTTP 503' } },
    ]);
    isDown = false;
    expect((await problemsAfter(5)).join()).not.toContain('schedule');
    expect((await owner.schedules.get('acme'))!.last).not.toHaveProperty('failure');
  },
);
