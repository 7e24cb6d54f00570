/** The scenes of queues, workflows, schedules and streams. */
import { sleep } from '@quorate/env/async';
import { expect } from 'vitest';
import {
  drain,
  flat,
  HOUR_MS,
  merged,
  PAGE,
  PATIENT,
  paged,
  refuse,
  repeat,
  scene,
  times,
  until,
} from './scene.fixture.ts';

const KEEP = { keepMs: HOUR_MS, keepDeadMs: HOUR_MS };
const RARELY = { everyMs: 1e12 };

export const queues = scene({
  needs: 'queues',
  size: 'many',
  open: (shared) => ({ mail: shared.queue<string>('mail', PATIENT) }),
  async fill({ shared, mail, env, size }) {
    await mail.add('good', { id: 'done' });
    await mail.addMany(['dead-1', 'dead-2', 'dead-3'].map((id) => ({ id, key: id, data: 'bad' })));
    await mail.addMany(times(size, (n) => ({ data: n % 2 ? 'good' : 'bad' })));
    const worker = mail.work(({ data }) => data === 'good' || refuse(), {
      attemptsMax: 1,
      concurrentMax: 200,
      ...KEEP,
    });
    await until(env, async () => {
      const { completed, dead } = await mail.counts();
      return completed + dead === size + 4;
    });
    await worker.stop();
    await mail.add('rare', { id: 'rare', key: 'rare' });
    await mail.addMany(['later', 'cancelled', 'unwanted'].map((id) => ({ id, data: id, delayMs: HOUR_MS })));
    await mail.cancel('cancelled');
    await mail.addMany(times(size, (n) => ({ data: 'due', key: n % 2 ? `${n}` : undefined })));
    await mail.addMany(times(size, () => ({ data: 'later', delayMs: HOUR_MS })));
    // Some backends admit the jobs with keys during maintenance, some hundred at a time.
    await repeat(size / 100, () => shared.backend.queues!.maintain('mail', KEEP), 1);
    // The first listing of a key may look for jobs of earlier releases.
    for (const state of ['waiting', 'dead'] as const) await mail.list(state, { key: 'rare' });
  },
  operations: {
    'queue.get': flat(({ mail }) => mail.get('rare')),
    'queue.result': flat(({ mail }) => mail.result('done')),
    'queue.counts': flat(({ mail }) => mail.counts(PAGE)),
    'shared.queues without a limit': paged(async ({ shared, mail }) => {
      expect((await shared.queues())[0]).toMatchObject(await mail.counts());
    }),
    'queue.counts without a limit': paged(({ mail }) => mail.counts()),
    'queue.list': flat(({ mail }) => mail.list('waiting', PAGE)),
    'queue.list of delayed jobs': flat(({ mail }) => mail.list('delayed', PAGE)),
    'queue.list of finished jobs': flat(({ mail }) => mail.list('completed', PAGE)),
    'queue.list by the end': flat(({ mail }) => mail.list('completed', { finishedUntil: new Date(0), reverse: true })),
    'queue.list of a rare state': flat(({ mail }) => mail.list('cancelled', PAGE)),
    'queue.list of a key': flat(({ mail }) => mail.list('waiting', { key: 'rare' })),
    'shared.queues': flat(({ shared }) => shared.queues(PAGE)),
    'queue.update': flat(({ mail }) => mail.update('later', { priority: 1 })),
    'queue.runNow': flat(({ mail }) => mail.runNow('later')),
    'queue.cancel': flat(({ mail }) => mail.cancel('unwanted')),
    'queue.delete': flat(({ mail }) => mail.delete('dead-1')),
    'queue.redrive': flat(({ mail }) => mail.redrive('dead-2')),
    'queue.list of the dead letters of a key': flat(({ mail }) => mail.list('dead', { key: 'dead-3' })),
    'queue.redriveAll of a key': flat(({ mail }) => expectCount(mail.redriveAll({ key: 'dead-3' }), 1)),
    'queue.pause': flat(({ mail }) => mail.pause()),
    'queue.resume': flat(({ mail }) => mail.resume()),
    'queue.cancelAll of a key': flat(({ mail }) => mail.cancelAll({ key: 'rare' })),
    'maintenance of a queue': flat(({ shared }) => shared.backend.queues!.maintain('mail', KEEP)),
    'queue.addMany': paged(({ mail, size }) => mail.addMany(times(size, () => ({ data: 'more' })))),
    'queue.redriveAll': paged(({ mail }) => mail.redriveAll()),
    'queue.purge': paged(({ mail }) => mail.purge('completed')),
    'queue.cancelAll': paged(({ mail }) => mail.cancelAll({ state: 'delayed' })),
    'queue.deleteAll': paged(({ mail }) => mail.deleteAll()),
  },
});

export const workflows = scene({
  needs: 'workflows',
  size: 'many',
  open: (shared) => ({
    orders: shared.workflow(
      'orders',
      (wf, fails: boolean) => wf.step('pay', ({ emit }) => (fails ? refuse() : emit('paid'))),
      PATIENT,
    ),
  }),
  async fill({ orders, env, size }) {
    await orders.start('done', false);
    for (const id of ['failed-1', 'failed-2']) await orders.start(id, true);
    const worker = orders.work();
    await until(env, async () => {
      const { completed, failed } = await orders.counts();
      return completed + failed === 3;
    });
    await worker.stop();
    for (const id of ['rare-1', 'rare-2', 'rare-3', 'rare-4'])
      await orders.start(id, false, { key: 'rare', tags: ['rare'] });
    await orders.cancel('rare-1');
    await repeat(size, (n) => orders.start(`run-${n % 20}-${n}`, false, { tags: ['common'], delayMs: HOUR_MS }), 200);
    // The first query of a workflow looks for runs of earlier releases.
    await orders.find(PAGE);
  },
  operations: {
    'workflow.get': flat(({ orders }) => orders.get('done')),
    'workflow.result': flat(({ orders }) => orders.result('done')),
    'workflow.output': flat(({ orders }) => drain(orders.output('done'))),
    'workflow.history': flat(({ orders }) => orders.history('done')),
    'workflow.replay': flat(({ orders }) => orders.replay(['done'])),
    'workflow.list': flat(({ orders }) => orders.list('waiting', PAGE)),
    'workflow.list of a rare state': flat(({ orders }) => orders.list('failed')),
    'workflow.counts': flat(({ orders }) => orders.counts(PAGE)),
    'workflow.counts of a tag': flat(({ orders }) => orders.counts({ tag: 'common', ...PAGE })),
    'shared.workflows': flat(({ shared }) => shared.workflows(PAGE)),
    'workflow.find': flat(({ orders }) => orders.find(PAGE)),
    'workflow.find by tag': flat(({ orders }) => orders.find({ tag: 'rare' })),
    'workflow.find by key': flat(({ orders }) => orders.find({ key: 'rare' })),
    'workflow.find by prefix': flat(({ orders }) => orders.find({ idPrefix: 'rare' })),
    'workflow.find by state': flat(({ orders }) => orders.find({ state: 'queued' })),
    'workflow.find by time': flat(({ orders }) => orders.find({ until: new Date(0) })),
    'workflow.find by the end': flat(({ orders }) => orders.find({ finishedSince: new Date(0) })),
    'workflow.find in the order of the ends': flat(({ orders }) => orders.find({ tag: 'common', orderBy: 'finished' })),
    'workflow.find by two conditions': flat(({ orders }) => orders.find({ tag: 'common', state: 'cancelled' })),
    'workflow.signal': flat(({ orders }) => orders.signal('rare-2', 'note', 1)),
    'workflow.cancel': flat(({ orders }) => orders.cancel('rare-2')),
    'workflow.terminate': flat(({ orders }) => orders.terminate('rare-3')),
    'workflow.cancelAll of a rare tag': flat(({ orders }) => orders.cancelAll({ tag: 'rare' })),
    'workflow.redrivePlan': flat(({ orders }) => orders.redrivePlan('failed-1')),
    'workflow.redrive': flat(({ orders }) => orders.redrive('failed-1')),
    'workflow.redriveAll': flat(({ orders }) => orders.redriveAll({ state: 'failed' })),
    'workflow.delete': flat(({ orders }) => orders.delete('rare-1')),
    'maintenance of a workflow': flat(({ shared }) =>
      shared.backend.queues!.maintain('workflow/orders', { keepMs: 0, keepDeadMs: 0 }),
    ),
  },
});

async function expectCount(counting: Promise<number>, expected: number): Promise<void> {
  expect(await counting).toBe(expected);
}

export const bulkRuns = scene({
  needs: 'workflows',
  size: 'few',
  open: (shared) => ({ refunds: shared.workflow('refunds', (wf) => wf.step('pay', refuse), PATIENT) }),
  async fill({ refunds, env, size }) {
    await repeat(size, (n) => refunds.start(`failed-${n}`, undefined), 100);
    const worker = refunds.work();
    await until(env, async () => (await refunds.counts()).failed === size);
    await worker.stop();
    await repeat(size, (n) => refunds.start(`new-${n}`, undefined), 100);
    await repeat(size, (n) => refunds.start(`keyed-${n}`, undefined, { key: 'acme' }), 100);
    await refunds.find(PAGE);
  },
  operations: {
    'workflow.cancelAll': merged(({ refunds, size }) => expectCount(refunds.cancelAll({ idPrefix: 'new' }), size)),
    'workflow.cancelAll of a key': merged(({ refunds, size }) => expectCount(refunds.cancelAll({ key: 'acme' }), size)),
    'workflow.redriveAll of many runs': merged(({ refunds, size }) =>
      expectCount(refunds.redriveAll({ state: 'failed' }), size),
    ),
  },
});

export const schedules = scene({
  needs: 'queues',
  size: 'few',
  open: (shared) => ({ reports: shared.queue('reports', PATIENT) }),
  fill: ({ reports, size }) => repeat(size, (n) => reports.schedules.put(`s-${n}`, RARELY)),
  operations: {
    'schedules.get': flat(({ reports }) => reports.schedules.get('s-1')),
    'schedules.list': paged(({ reports }) => reports.schedules.list()),
    'schedules.list of a page': flat(({ reports }) => reports.schedules.list({ ...PAGE, cursor: 's-1' })),
    'shared.schedules': flat(({ shared }) => shared.schedules(PAGE)),
    'schedules.runNow': flat(({ reports }) => reports.schedules.runNow('s-1')),
    'schedules.pause': flat(({ reports }) => reports.schedules.pause('s-1')),
    'schedules.resume': flat(({ reports }) => reports.schedules.resume('s-1')),
    'schedules.delete': flat(({ reports }) => reports.schedules.delete('s-1')),
    'queue.deleteAll with schedules': merged(({ reports }) => reports.deleteAll()),
  },
});

export const events = scene({
  needs: 'streams',
  size: 'many',
  open: (shared) => ({ log: shared.stream<string>('log', { partitions: 2, ...PATIENT }) }),
  async fill({ log, env, size }) {
    await log.append([{ key: 'rare', body: 'bad' }]);
    const consumer = log.consume('mail', ({ body }) => body === 'good' || refuse(), { attemptsMax: 1 });
    await until(env, async () => (await log.groups())[0]?.stopped === 1);
    await consumer.stop();
    await repeat(size / 100, () => log.append(times(100, (n) => ({ key: `${n}`, body: 'good' }))), 1);
    await log.append([{ key: 'rare', body: 'good' }]);
    await until(env, async () => (await log.status())?.events === size + 2);
  },
  operations: {
    'stream.status': flat(({ log }) => log.status()),
    'stream.groups': flat(({ log }) => log.groups()),
    'stream.blocked': flat(({ log }) => log.blocked('mail')),
    'stream.browse': flat(({ log }) => log.browse({ ...PAGE, reverse: true })),
    'stream.browse by key': flat(({ log }) => log.browse({ key: 'rare' })),
    'stream.browse by time': flat(({ log }) => log.browse({ ...PAGE, from: new Date(0) })),
    'stream.read of a key': flat(({ log }) => drain(log.read({ key: 'rare' }))),
    'stream.read of the end': flat(({ log, size }) => drain(log.read({ after: size }))),
    'stream.read': paged(({ log }) => drain(log.read())),
    'shared.streams': flat(({ shared }) => shared.streams()),
    'stream.pause': flat(({ log }) => log.pause('mail')),
    'stream.resume': flat(({ log }) => log.resume('mail')),
    'stream.skip': flat(async ({ log, env }) => {
      await log.skip('mail');
      // Its dead letter is numbered in the background, which must not count towards the next operation.
      await sleep(env, 500);
    }),
    'stream.redrive': flat(({ log }) => log.redrive('mail')),
    'stream.seekPlan': flat(({ log, size }) => log.seekPlan('mail', size / 2)),
    'stream.seek': flat(({ log, size }) => log.seek('mail', size / 2)),
    'stream.removeGroup': flat(({ log }) => log.removeGroup('mail')),
    'stream.delete': paged(({ log }) => log.delete()),
  },
});

export const partitions = scene({
  needs: 'streams',
  size: 'few',
  open: (shared) => ({ wide: (count: number) => shared.stream('wide', { partitions: count, ...PATIENT }) }),
  async fill({ wide, env, size }) {
    const stream = wide(size);
    await stream.append(times(500, (n) => ({ key: `${n}`, body: n })));
    await until(env, async () => (await stream.status())?.events === 500);
    await stream.seek('mail', 'earliest');
  },
  operations: {
    'stream.groups with many partitions': paged(({ wide, size }) => wide(size).groups()),
    'stream.blocked with many partitions': paged(({ wide, size }) => wide(size).blocked('mail')),
    'stream.seek with many partitions': paged(({ wide, size }) => wide(size).seek('mail', 250)),
    'stream.delete with many partitions': paged(({ wide, size }) => wide(size).delete()),
  },
});

/** The listings must also give each name its own counts. Those of `queue-7` and `workflow-7` differ from the others. */
export const names = scene({
  needs: 'workflows',
  size: 'few',
  open: () => ({}),
  fill: ({ shared: { admin }, size }) =>
    repeat(size, async (n) => {
      await admin.queue(`queue-${n}`, PATIENT).schedules.put('nightly', RARELY);
      await admin.queue(`queue-${n}`, PATIENT).addMany(times(n === 7 ? 2 : 1, () => ({ data: n })));
      const workflow = admin.workflow(`workflow-${n}`, PATIENT);
      await workflow.start('run');
      await (n === 7 ? workflow.terminate('run') : workflow.cancel('run'));
      await workflow.find(PAGE);
    }),
  operations: {
    'shared.queues with many names': merged(async ({ shared, size }) => {
      const found = (await shared.queues()).filter(({ name }) => name.startsWith('queue-'));
      expect(found.filter(({ oldestWaitingMs }) => oldestWaitingMs! >= 0)).toHaveLength(size);
      expect(found.filter(({ waiting }) => waiting !== 1)).toMatchObject([{ name: 'queue-7', waiting: 2 }]);
    }),
    'shared.workflows with many names': merged(async ({ shared }) => {
      const found = (await shared.workflows()).filter(({ name }) => name.startsWith('workflow-'));
      expect(found.filter(({ cancelled }) => cancelled !== 1)).toMatchObject([{ name: 'workflow-7', terminated: 1 }]);
    }),
    'shared.schedules with many names': merged(async ({ shared, size }) => {
      expect((await shared.schedules()).map(({ active }) => active)).toEqual(times(size, () => 1));
    }),
  },
});

export const streams = scene({
  needs: 'streams',
  size: 'few',
  open: () => ({}),
  fill: ({ shared, size }) =>
    repeat(size, (n) => shared.stream(`stream-${n}`, PATIENT).append([{ key: 'a', body: n }])),
  operations: {
    'admin.streamNames': paged(({ shared }) => shared.admin.streamNames()),
    'shared.streams with many names': merged(({ shared }) => shared.streams()),
  },
});
