/** The history of queues, workflows and streams. */
import { writeStats } from '../features/stats/samples.ts';
import type { Stats } from '../features/stats/types.ts';
import { sleep } from '../runtime/async/time.ts';
import { expectEqual, expectThat } from './expect.ts';
import { queueCase } from './queues/queue-case.ts';
import { HOUR_MS } from './queues/queue-worker.ts';
import { entries, QUICK, streamCase } from './streams/stream-world.ts';
import { type EngineCase, withClients } from './subject.ts';
import { workflowCase } from './workflows/workflow-case.ts';

const DELAY_MS = 400;

const countsOf = ({ total }: Stats): number[] => [total.added, total.completed, total.retried, total.failed];
const errorsOf = ({ errors }: Stats): string[] => errors.map(({ count, message }) => `${count} ${message}`);

const queues: readonly EngineCase[] = [
  queueCase('statistics count jobs that are not kept, and reach other processes', async ({ queue, subject }) => {
    await queue.addMany(['a', 'b', 'bad 1', 'bad 2'].map((data) => ({ data })));
    for (const _ of [1, 2]) await queue.add('named', { id: 'named' });
    await queue.addMany(['named', 'other'].map((data) => ({ data, id: data })));
    const options = { keepMs: 0, keepDeadMs: 0, attemptsMax: 2, retryDelayMs: () => 1, pollMs: 20 };
    const handle = ({ data }: { data: string }): void => {
      if (data.startsWith('bad')) throw new Error(data);
    };
    await queue.work(handle, options).stopWhenEmpty({ includeDelayed: true });
    await withClients(subject, 1, async ({ shared }) => {
      const stats = await shared.admin.queue(queue.name).stats();
      expectEqual(countsOf(stats), [6, 4, 2, 2], 'added, completed, retried and failed');
      expectEqual(errorsOf(stats), ['4 bad *'], 'the errors');
      expectEqual(stats.total.run?.count, 8, 'the number of run times');
    });
  }),

  queueCase('statistics count jobs that are added and completed in transactions', async ({ queue, client }) => {
    if (client.transaction === undefined || client.shared.backend.queues?.completeWithin === undefined) return;
    for (const _ of [1, 2]) await client.transaction(async (tx) => void (await queue.add('x', { id: 'named', tx })));
    await queue.work((job) => job.transaction(() => {})).stopWhenEmpty();
    expectEqual(countsOf(await queue.stats()), [1, 1, 0, 0], 'added, completed, retried and failed');
  }),

  queueCase('the wait of a job begins when it is due', async ({ queue, subject }) => {
    const { clock } = subject.env;
    const startedAt = clock.monotonic();
    await queue.add('delayed', { delayMs: DELAY_MS });
    await sleep(subject.env, 2 * DELAY_MS);
    await queue.work(() => {}).stopWhenEmpty();
    const mostMs = clock.monotonic() - startedAt - DELAY_MS + 20;
    const { count, maxMs = 0 } = (await queue.stats()).total.wait ?? {};
    expectEqual(count, 1, 'the number of waits');
    expectThat(maxMs > DELAY_MS - 20 && maxMs < mostMs, `a job that was ${DELAY_MS} ms late has waited ${maxMs} ms`);
  }),

  queueCase('statistics count only what transactions have committed', async ({ queue, client }) => {
    const { shared } = client;
    if (client.transaction === undefined || shared.backend.queues?.completeWithin === undefined) return;
    const workflow = shared.workflow(queue.name, async () => {});
    for (const id of ['rolled back', 'committed'])
      await client.transaction!(async (tx) => {
        await queue.addMany([{ data: id }, { data: id }], { tx });
        await workflow.start(id, undefined, { tx });
        if (id === 'rolled back') throw new Error(id);
      }).catch(() => {});
    const added = [(await queue.stats()).total.added, (await workflow.stats()).total.added];
    expectEqual(added, [2, 1], 'the added jobs and runs');
  }),

  queueCase('statistics count a job from a transaction that is already deleted', async ({ queue, client, subject }) => {
    if (client.transaction === undefined || client.shared.backend.queues?.completeWithin === undefined) return;
    await client.transaction(async (tx) => void (await queue.add('not kept', { tx })));
    await withClients(subject, 1, ({ shared }) =>
      shared
        .queue(queue.name)
        .work(() => {}, { keepMs: 0 })
        .stopWhenEmpty(),
    );
    expectEqual(countsOf(await queue.stats()), [1, 1, 0, 0], 'added, completed, retried and failed');
  }),

  queueCase('merged statistics keep minutes and hours', async ({ queue, client: { shared } }) => {
    const nowMs = await shared.context.serverClock.read();
    const ago = (hours: number): Date => new Date(nowMs - hours * HOUR_MS);
    const samples = [3, 100].map(
      (hours) => ({ kind: 'queue', name: queue.name, at: ago(hours), added: hours }) as const,
    );
    for (const _ of [1, 2]) await writeStats(shared.context, samples);
    const active = ({ points }: Stats): number[] => points.flatMap(({ added }) => added || []);
    expectEqual(active(await queue.stats({ since: ago(4) })), [6], 'the minutes');
    const all = await shared.admin.stats({ kind: 'queue', since: ago(200) });
    expectEqual(all.filter(({ name }) => name === queue.name).map(active), [[200, 6]], 'the hours');
  }),
];

const workflows: readonly EngineCase[] = [
  workflowCase('statistics count runs, and steps by their names', async ({ queue, client: { shared } }) => {
    const attempts = { attemptsMax: 2, retryDelayMs: () => 1 };
    const workflow = shared.workflow(queue.name, async (wf, isBad: boolean) => {
      await wf.step('first', () => {});
      await wf.step('second', () => (isBad ? Promise.reject(new Error('declined')) : undefined), attempts);
    });
    for (const id of ['good', 'bad', 'good']) await workflow.start(id, id === 'bad');
    await workflow.work({ pollMs: 20 }).stopWhenEmpty({ includeDelayed: true });
    const stats = await workflow.stats();
    expectEqual(countsOf(stats), [2, 1, 1, 1], 'added, completed, retried and failed');
    expectEqual([stats.total.wait?.count, stats.total.run?.count], [2, 2], 'the numbers of durations');
    expectEqual(
      stats.parts.map(({ name, completed }) => `${name} ${completed}`),
      ['first 2', 'second 1'],
      'the steps',
    );
    expectEqual(errorsOf(await workflow.stats({ step: 'second' })), ['2 declined'], 'the errors of a step');
  }),
];

const streams: readonly EngineCase[] = [
  streamCase('statistics count only the events that were stored', async ({ stream, client }) => {
    for (const _ of [1, 2]) await stream.append([{ key: 'a', body: 'a1', id: 'named' }]);
    const rollBack = async (tx: unknown): Promise<void> => {
      await stream.append(entries('a2', 'a3'), { tx });
      throw new Error('rolled back');
    };
    await client.transaction?.(rollBack).catch(() => {});
    expectEqual((await stream.stats()).total.added, 1, 'the events after a repeat and a rollback');
    await stream.delete();
    await stream.append(entries('a1', 'a2'));
    expectEqual((await stream.stats()).total.added, 3, 'the events after a deletion');
  }),

  streamCase('statistics count events for each group', async ({ stream }) => {
    await stream.append(entries('a1', 'b1', 'c1'));
    const options = { ...QUICK, from: 'earliest', attemptsMax: 2, whenPoisoned: 'skip' } as const;
    const handle = ({ body }: { body: string }): void => {
      if (body === 'b1') throw new Error('refused');
    };
    await stream.consume('mail', handle, options).stopWhenCaughtUp();
    await stream.consumeBatches('totals', () => {}, options).stopWhenCaughtUp();
    expectEqual(countsOf(await stream.stats()), [3, 5, 1, 1], 'added, completed, retried and failed');
    expectEqual(countsOf(await stream.stats({ group: 'mail' })), [0, 2, 1, 1], 'those of one group');
    expectEqual((await stream.stats({ group: 'totals' })).total.wait?.count, 3, 'the number of waits');
  }),
];

export const statsCases: Readonly<Record<'queues' | 'workflows' | 'streams', readonly EngineCase[]>> = {
  queues,
  workflows,
  streams,
};
