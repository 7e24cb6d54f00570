import { Registry } from 'prom-client';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { memory } from '../../backends/memory/index.ts';
import type { Coordinator } from '../../coordinator.ts';
import { measureProblems } from '../../integrations/metrics/problems.ts';
import { Inspection } from './check.ts';
import { workflowsCheck } from './workflows.ts';

const MINUTE_MS = 60_000;
const fail = (): never => {
  throw Object.assign(new Error('out of stock'), { retryable: false });
};

let shared: Coordinator;
beforeEach(() => {
  vi.useFakeTimers();
  shared = memory({ onWarning: () => {} });
});
afterEach(async () => {
  await passing(shared.close({ timeoutMs: 0 }), 10_000);
  vi.useRealTimers();
});

async function passing<T>(work: Promise<T>, ms: number = 100): Promise<T> {
  return (await Promise.all([work, vi.advanceTimersByTimeAsync(ms)]))[0];
}

const problems = async (): Promise<string[]> =>
  (await passing(shared.admin.problems())).map(({ severity, name, message }) => `${severity} ${name}: ${message}`);

test('a consumer whose start has been trimmed is an error until its group is placed', async () => {
  const orders = shared.stream('orders', { keepMs: MINUTE_MS });
  for (const body of [1, 2]) await passing(orders.append([{ key: 'a', body }]), body === 1 ? 2 * MINUTE_MS : 1000);
  orders.consume('totals', () => {}, { from: 'earliest' });
  await vi.advanceTimersByTimeAsync(2000);
  expect(await passing(shared.admin.problems())).toMatchObject([
    { severity: 'error', name: 'orders', part: 'totals', error: expect.stringContaining('start at position 2') },
  ]);
  await passing(orders.seek('totals', 'latest'), 2 * MINUTE_MS);
  expect(await problems()).toEqual([]);
});

test('runs without a worker are healthy at first, and an error after five minutes', async () => {
  const orders = shared.workflow('orders', async () => {});
  for (let id = 0; id < 30; id++) await orders.start(`${id}`);
  expect(await problems()).toEqual([]);
  await vi.advanceTimersByTimeAsync(6 * MINUTE_MS);
  expect(await problems()).toEqual(['error orders: 30 runs without a worker, the oldest for over 5 minutes']);
});

test('a job whose only worker was killed is an error after a minute, and a long job is none', async () => {
  for (const name of ['exports', 'imports']) await shared.queue(name).add(1);
  const claim = { claimId: '0'.repeat(24), isRepeat: false, limit: 1, ttlMs: 30_000, acceptsSuspect: false };
  await shared.backend.queues!.exchange('exports', [], claim);
  shared.queue('imports').work(() => new Promise((resolve) => setTimeout(resolve, 7 * MINUTE_MS)));
  expect(await problems()).toEqual([]);
  await vi.advanceTimersByTimeAsync(2 * MINUTE_MS);
  expect(await problems()).toEqual(['error exports: 1 job running without a worker']);
});

test('dead letters and stuck runs are reported with their latest error', async () => {
  const orders = shared.workflow('orders', (wf) => wf.sleep('pause', null as never));
  orders.work();
  await orders.start('7');
  shared.queue<string>('emails').work(({ data }) => Promise.reject(new Error(data)), { attemptsMax: 1 });
  for (const error of ['older', 'newer']) await passing(shared.queue('emails').add(error), 1000);
  expect(await passing(shared.admin.problems())).toMatchObject([
    { name: 'emails', error: 'newer' },
    { name: 'orders', error: expect.stringContaining('pause') },
  ]);
});

test('a key that a dead letter holds is reported until that is deleted', async () => {
  const plans = shared.queue('plans');
  plans.work(fail);
  const [id] = await passing(plans.addMany([{ data: 1, key: 'ann' }, { data: 2 }]), 1000);
  expect((await problems()).sort()).toEqual([
    'error plans: 1 key held by a dead letter',
    'error plans: 2 dead letters',
  ]);
  await passing(plans.delete(id!));
  expect(await problems()).toEqual(['error plans: 1 dead letter']);
});

test('work in a paused queue or workflow is a warning, and a paused queue without work is none', async () => {
  await shared.workflow('orders', async () => {}).start('7');
  await shared.queue('emails').add(1);
  for (const name of ['workflow/orders', 'emails', 'idle']) await shared.queue(name).pause();
  expect(await problems()).toEqual([
    'warning emails: 1 job waiting while paused',
    'warning orders: 1 run waiting while paused',
  ]);
});

test('failed runs are an error until one completes, and then a warning for an hour', async () => {
  const orders = shared.workflow('orders', async (wf, works: boolean) => wf.step('pay', () => works || fail()));
  const worker = orders.work();
  for (const id of ['1', '2']) await orders.start(id, false);
  await vi.advanceTimersByTimeAsync(1000);
  expect(await passing(shared.admin.problems())).toMatchObject([
    { kind: 'failed', severity: 'error', count: 2, error: expect.stringContaining('out of stock') },
  ]);
  await orders.start('3', true);
  await vi.advanceTimersByTimeAsync(1000);
  expect(await problems()).toEqual(['warning orders: 2 failed runs in the last hour']);
  await passing(worker.stop());
  await vi.advanceTimersByTimeAsync(61 * MINUTE_MS);
  expect(await problems()).toEqual([]);
});

test('counting stops at a thousand, and says so', async () => {
  const emails = shared.queue('emails');
  await emails.addMany(Array(1002).fill({ data: 1 }));
  await emails.pause();
  expect(await passing(shared.admin.problems())).toMatchObject([
    { count: 1000, isCapped: true, message: '1,000+ jobs waiting while paused' },
  ]);
});

test('schedules, consumers and cron jobs whose processes have gone are late', async () => {
  await shared.queue('reports').schedules.put('daily', { everyMs: 1000 });
  await shared.stream('events').seek('mail', 'earliest');
  await passing(shared.stream('events').append([{ key: 'a', body: 1 }]));
  await passing((await passing(shared.cron('cleanup', { everyMs: 30_000 }, () => {}))).stop());
  await vi.advanceTimersByTimeAsync(6 * MINUTE_MS);
  expect(await problems()).toEqual([
    'error reports: Overdue for over 5 minutes',
    'warning events: 1 event waiting, the oldest for over 5 minutes',
    'warning cleanup: Overdue for over 5 minutes',
  ]);
});

test('a schedule that keeps skipping is a problem until its job has ended', async () => {
  const reports = shared.queue('reports');
  const worker = reports.work((job) => job.postpone({ delayMs: 60 * MINUTE_MS }));
  await reports.schedules.put('often', { everyMs: MINUTE_MS });
  await vi.advanceTimersByTimeAsync(5 * MINUTE_MS);
  expect(await problems()).toEqual([expect.stringContaining('error reports: 1 schedule that cannot start')]);
  await reports.cancelAll();
  await vi.advanceTimersByTimeAsync(MINUTE_MS + 10_000);
  expect(await problems()).toEqual([]);
  await passing(worker.stop());
});

test('the metrics have a series for each problem, and say when they could not be read', async () => {
  const registry = new Registry();
  using _ = measureProblems(registry, shared);
  shared.queue('emails').work(fail);
  await passing(shared.queue('emails').add(1), 1000);
  const text = await passing(registry.metrics());
  expect(text).toContain(
    'quorate_problems{feature="queue",name="emails",part="",kind="dead-letters",severity="error"} 1',
  );
  expect(text).toContain('quorate_problems_up 1');
  vi.spyOn(shared.backend.queues!, 'names').mockRejectedValue(new Error('connection reset'));
  expect(await passing(registry.metrics())).toContain('quorate_problems_up 0');
});

test('a held key and a failed schedule are reported although many other jobs have died since', async () => {
  const mail = shared.queue('mail');
  mail.work(fail, { concurrentMax: 500 });
  await mail.add(0, { key: 'acme' });
  await passing(mail.schedules.put('daily', { everyMs: 10 * MINUTE_MS }), 10 * MINUTE_MS + 1000);
  await passing(mail.addMany(Array.from({ length: 1100 }, () => ({ data: 0 }))), 1000);
  expect(await problems()).toEqual([
    'error mail: 1,000+ dead letters',
    'error mail: 1 key held by a dead letter',
    'error mail: 1 schedule whose last job failed',
  ]);
});

test('the summary of a workflow counts its failed runs after they have ceased to be a problem', async () => {
  const orders = shared.workflow('orders', async (_, fails: boolean) => fails && fail());
  orders.work();
  await passing(orders.start('a', true), 61 * MINUTE_MS);
  await passing(orders.start('b', false), 1000);
  expect(await passing(workflowsCheck.run(new Inspection(shared.context)))).toMatchObject([
    { counts: { completed: 1, failed: 1 }, symptoms: [] },
  ]);
});

test('a run that is stuck in a compensation is reported with the text of its error', async () => {
  const orders = shared.workflow('orders', async (wf) => {
    await wf.step('reserve', () => {}, { compensate: fail });
    fail();
  });
  orders.work();
  await passing(orders.start('a'), 1000);
  const { error } = (await passing(orders.get('a')))!;
  expect(await passing(shared.admin.problems())).toMatchObject([{ kind: 'stuck', error }]);
});

test('dead letters and failed runs are reported with the cause of their error', async () => {
  const query = async (): Promise<never> => {
    throw Object.assign(new Error('Failed query', { cause: new Error('deadlock') }), { retryable: false });
  };
  const orders = shared.workflow('orders', query);
  orders.work();
  shared.queue('mail').work(query);
  await passing(Promise.all([orders.start('a'), shared.queue('mail').add(0)]), 1000);
  expect(await passing(shared.admin.problems())).toMatchObject([{ error: 'deadlock' }, { error: 'deadlock' }]);
});
