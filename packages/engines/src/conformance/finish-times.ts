/** Cases for finding jobs and runs by the time at which they finished. */
import type { QueueListFilter } from '../features/queue/options.ts';
import type { WorkflowFindOptions } from '../features/workflow/queries/filter.ts';
import { sleep } from '../runtime/async/time.ts';
import { expectCode, expectEqual } from './expect.ts';
import { COMPLETE, storeCase } from './queues/queue-worker.ts';
import type { EngineCase } from './subject.ts';
import { workflowCase } from './workflows/workflow-case.ts';

/** Long enough for every backend's clock to advance. */
const GAP_MS = 5;

const later = (time: Date): Date => new Date(time.getTime() + 1);

/** Follows `next` through pages of one item, so that every boundary between two items is a cursor. */
async function paged(read: (cursor?: string) => Promise<[items: string[], next: string | undefined]>): Promise<string> {
  const all: string[] = [];
  for (let cursor: string | undefined; ;) {
    const [items, next] = await read(cursor);
    all.push(...items);
    if (next === undefined) return all.join(' ');
    cursor = next;
  }
}

export const finishTimeCases: readonly EngineCase[] = [
  storeCase('finished jobs are listed by their end, in both directions', async (worker, { queue, subject }) => {
    await queue.addMany(['a', 'b', 'c', 'd', 'e'].map((data) => ({ data, key: data })));
    const [a, b, c, d, e] = await worker.expect('a b c d e', 'the jobs');
    for (const job of [c, a, e, d, b]) {
      await worker.settle(job, job === e ? { kind: 'fail', error: 'down' } : COMPLETE);
      await sleep(subject.env, GAP_MS);
    }
    const endOf = async (job: typeof a): Promise<Date> => (await queue.get(job!.id))!.finishedAt!;
    const [ofA, ofB, ofE] = [await endOf(a), await endOf(b), await endOf(e)];
    const listed = (state: 'completed' | 'dead', filter: QueueListFilter): Promise<string> =>
      paged(async (cursor) => {
        const { jobs, next } = await queue.list(state, { ...filter, cursor, limit: 1 });
        return [jobs.map(({ data }) => data), next];
      });
    const expectations: [QueueListFilter, string][] = [
      [{}, 'b d a c'],
      [{ finishedSince: ofA }, 'b d a'],
      [{ finishedSince: later(ofA) }, 'b d'],
      [{ finishedUntil: ofA }, 'c'],
      [{ finishedUntil: later(ofA) }, 'a c'],
      [{ finishedSince: ofA, finishedUntil: ofB }, 'd a'],
      [{ finishedSince: ofB, finishedUntil: ofA }, ''],
      [{ finishedSince: new Date(-1), finishedUntil: new Date(8.64e15) }, 'b d a c'],
    ];
    for (const [filter, payloads] of expectations) {
      expectEqual(await listed('completed', filter), payloads, JSON.stringify(filter));
      const reversed = payloads.split(' ').reverse().join(' ');
      expectEqual(
        await listed('completed', { ...filter, reverse: true }),
        reversed,
        `${JSON.stringify(filter)} in reverse`,
      );
    }
    const ofKey = [
      await listed('dead', { key: 'e', finishedSince: ofE }),
      await listed('dead', { key: 'e', finishedUntil: ofE }),
    ];
    expectEqual(ofKey, ['e', ''], 'the dead letters of a key');
    await expectCode(
      () => queue.list('waiting', { finishedSince: ofA }),
      'invalid-argument',
      'the end of waiting jobs',
    );
  }),

  workflowCase('runs are found, sorted and counted by their end', async ({ client: { shared }, queue, subject }) => {
    const orders = shared.workflow(queue.name, async (wf) => {
      if ((await wf.receive('end')) === 'fail') throw new Error('no stock');
    });
    orders.work({ pollMs: 50 });
    for (const id of ['a', 'b', 'c', 'd', 'open']) await orders.start(id, undefined, { tags: id < 'c' ? ['x'] : [] });
    const ends: Date[] = [];
    for (const [id, end] of [
      ['c', 'fail'],
      ['a', 'return'],
      ['d', 'return'],
      ['b', 'fail'],
    ] as const) {
      await orders.signal(id, 'end', end);
      await orders.result(id).catch(() => {});
      ends.push((await orders.get(id))!.finishedAt!);
      await sleep(subject.env, GAP_MS);
    }
    const [, ofA, , ofB] = ends as [Date, Date, Date, Date];
    const found = (options: WorkflowFindOptions): Promise<string> =>
      paged(async (cursor) => {
        const { runs, next } = await orders.find({ ...options, cursor, limit: 1 });
        return [runs.map(({ id }) => id), next];
      });
    const expectations: [WorkflowFindOptions, string][] = [
      [{ orderBy: 'finished' }, 'b d a c'],
      [{ orderBy: 'finished', reverse: true }, 'c a d b'],
      [{ orderBy: 'finished', state: 'failed' }, 'b c'],
      [{ orderBy: 'finished', tag: 'x', reverse: true }, 'a b'],
      [{ orderBy: 'finished', finishedSince: ofA, finishedUntil: ofB }, 'd a'],
      [{ finishedSince: later(ofA) }, 'd b'],
      [{ finishedUntil: later(ofA), reverse: true }, 'a c'],
      [{ finishedSince: ofA, state: 'waiting' }, ''],
    ];
    for (const [options, ids] of expectations) expectEqual(await found(options), ids, JSON.stringify(options));
    const { completed, failed, waiting } = await orders.counts({ finishedSince: ofA });
    expectEqual([completed, failed, waiting], [2, 1, 0], 'the counts of a period');
    const ofFailed = await orders.counts({ state: 'failed', limit: 1 });
    expectEqual([ofFailed.completed, ofFailed.failed], [0, 1], 'the counts of one state');
    expectEqual(await orders.cancelAll({ finishedSince: ofA }), 0, 'the cancelled runs');
    expectEqual(await orders.redriveAll({ state: 'failed', finishedUntil: ofA }), 1, 'the redriven runs');
  }),
];
