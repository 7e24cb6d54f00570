import { expect, test } from 'vitest';
import { Coordinator } from '../../../coordinator.ts';
import type { FailedWork } from '../../../runtime/handlers/work.ts';
import { sandbox } from '../../../testing/sandbox.ts';
import { simulated } from '../workflow.fixture.ts';

test('a missed deadline is reported as a failure, also for a run that waits for its key, and a cancellation is not', () =>
  simulated(async ({ backend, env, pass }) => {
    const failures: FailedWork[] = [];
    const shared = new Coordinator(backend, env, undefined, {
      onWarning() {},
      onFailed: (each) => failures.push(each),
    });
    const parts = shared.workflow('parts', (wf) => wf.receive('never'));
    const orders = shared.workflow('orders', (wf) => wf.child('part', parts, undefined));
    for (const each of [parts, orders]) each.work();
    await orders.start('begun', undefined, { key: 'ann', deadlineMs: 20_000 });
    await orders.start('queued', undefined, { key: 'ann', deadlineMs: 10_000 });
    await orders.start('cancelled', undefined, { deadlineMs: 60_000 });
    await pass(1000);
    await orders.cancel('cancelled');
    await pass(180_000);
    const error = { code: 'cancelled', reason: 'deadline-missed' };
    expect(failures).toMatchObject(['queued', 'begun'].map((id) => ({ name: 'orders', id, state: 'failed', error })));
    expect(await orders.counts()).toMatchObject({ cancelled: 3, failed: 0 });
    expect((await orders.stats()).total).toMatchObject({ failed: 2 });
    expect(await shared.admin.problems()).toMatchObject([{ name: 'orders', kind: 'failed', count: 2 }]);
  }));

test('a missed deadline is a problem although its worker crashes before it has written its statistics', async () => {
  await using box = sandbox();
  const worker = box.instance({ onWarning() {} });
  const orders = worker.workflow('orders', (wf) => wf.receive('never'));
  orders.work();
  await orders.start('1', undefined, { deadlineMs: 100 });
  await box.advance(1000);
  await box.crash(worker);
  const { admin, backend } = box.instance();
  await box.advance(3 * 3_600_000);
  const message = '1 failed run and no recent success (1 cancelled by a deadline)';
  expect(await admin.problems()).toMatchObject([{ name: 'orders', kind: 'failed', count: 1, message }]);
  const [job] = (await backend.queues!.list('workflow/orders', 'cancelled', 1)).jobs;
  expect(JSON.parse(job!.result!)).toMatchObject({ state: 'cancelled', hasMissedDeadline: true });
});
