/** Cases for changes that apply only to the jobs that an operator has seen. */
import type { JobCondition } from '../../ports/job-condition.ts';
import type { QueueOutcome, StoredQueueJob } from '../../ports/queue-store.ts';
import { sleep } from '../../runtime/async/time.ts';
import { expectEqual } from '../expect.ts';
import type { EngineCase } from '../subject.ts';
import { listCase } from '../workflows/workflow-case.ts';
import type { QueueWorld } from './queue-case.ts';
import { HOUR_MS, type ManualWorker, storeCase } from './queue-worker.ts';

const FAIL: QueueOutcome = { kind: 'fail', error: 'no' };
/** Long enough for the store's clock to show another millisecond. */
const TICK_MS = 10;

const read = async (worker: ManualWorker, { queue }: QueueWorld, id: string): Promise<StoredQueueJob | undefined> =>
  (await worker.store.get(queue.name, [id]))[0];

/** Returns two dead letters, and a condition from between their failures. The one that fails later is the older. */
async function failedAround(worker: ManualWorker, world: QueueWorld): Promise<[string[], JobCondition]> {
  const ids = await world.queue.addMany([{ data: 'unseen' }, { data: 'seen' }]);
  const [unseen, seen] = await worker.expect('unseen seen', 'the claim');
  await worker.settle(seen, FAIL);
  await sleep(world.subject.env, TICK_MS);
  await worker.settle(unseen, FAIL);
  return [ids, { states: ['dead'], finishedUntilMs: (await read(worker, world, seen!.id))!.finishedAtMs }];
}

async function expectStates(worker: ManualWorker, world: QueueWorld, ids: readonly string[], expected: string) {
  const states = await Promise.all(ids.map(async (id) => (await read(worker, world, id))?.state ?? 'deleted'));
  expectEqual(states.join(' '), expected, 'the states afterwards');
}

export const jobConditionCases: readonly EngineCase[] = [
  storeCase('a cancellation with a condition leaves the jobs in other states', async (worker, world) => {
    const { queue, subject } = world;
    const running = await queue.add('running', { key: 'a' });
    await worker.expect('running', 'the claim');
    const others = [
      { data: 'blocked', key: 'a' },
      { data: 'due', delayMs: 1 },
      { data: 'late', delayMs: HOUR_MS },
    ];
    const ids = [running, ...(await queue.addMany(others))];
    await sleep(subject.env, TICK_MS);
    const cancel = (condition: JobCondition) => worker.store.cancel(queue.name, ids, undefined, condition);
    expectEqual(await cancel({ states: ['delayed'] }), 1, 'the delayed jobs that were cancelled');
    await expectStates(worker, world, ids, 'running waiting waiting cancelled');
    expectEqual(await cancel({ states: ['waiting', 'dead'] }), 2, 'the waiting jobs that were cancelled');
    expectEqual(await cancel({ states: ['running'] }), 1, 'the running jobs that were cancelled');
  }),

  storeCase('a job of a large claim counts as running for a condition', async (worker, { queue }) => {
    const ids = await queue.addMany(Array.from({ length: 40 }, () => ({ data: 'plain' })));
    const { length } = await worker.claim();
    const cancel = (condition: JobCondition) => worker.store.cancel(queue.name, ids, undefined, condition);
    expectEqual(await cancel({ states: ['waiting'] }), ids.length - length, 'the waiting jobs that were cancelled');
    expectEqual(await cancel({ states: ['running'] }), length, 'the running jobs that were cancelled');
  }),

  storeCase('a condition leaves the jobs that were added after its time', async (worker, world) => {
    const { queue, subject } = world;
    const seen = await queue.add('seen');
    await sleep(subject.env, TICK_MS);
    const ids = [seen, await queue.add('unseen')];
    const addedUntilMs = (await read(worker, world, seen))!.addedAtMs;
    await worker.store.cancel(queue.name, ids, 'queued', { states: ['waiting'], addedUntilMs, finishedUntilMs: 0 });
    await expectStates(worker, world, ids, 'cancelled waiting');
  }),

  storeCase('a redrive with a condition leaves the jobs that have failed since', async (worker, world) => {
    const [ids, condition] = await failedAround(worker, world);
    expectEqual(await worker.store.redrive(world.queue.name, ids, condition), 1, 'the number of redriven jobs');
    await worker.settle((await worker.expect('seen', 'the redriven job'))[0], FAIL);
    expectEqual(await worker.store.redrive(world.queue.name, ids, condition), 0, 'a repeat after another failure');
  }),

  storeCase('a deletion with a condition leaves the jobs that have failed since', async (worker, world) => {
    const [ids, condition] = await failedAround(worker, world);
    const remove = (only: JobCondition) => worker.store.delete(world.queue.name, ids, undefined, only);
    expectEqual([await remove({ states: ['completed'] }), await remove(condition)], [0, 1], 'the deleted jobs');
    await expectStates(worker, world, ids, 'dead deleted');
  }),

  listCase('reopening with a condition leaves the jobs that have failed since', async (worker, { store }, world) => {
    const [ids, condition] = await failedAround(worker, world);
    const { name } = world.queue;
    const reopenings = ['"unseen"', '"seen"'].map((data, at) => ({ id: ids[at]!, before: data, data }));
    expectEqual((await store.reopenEach?.(name, reopenings.slice(0, 1), condition)) ?? 0, 0, 'reopening in a batch');
    for (const reopening of reopenings) await store.reopen(name, reopening, condition);
    await expectStates(worker, world, ids, 'dead waiting');
  }),

  listCase('a message with a condition reaches only the jobs that meet it', async (worker, lists, world) => {
    const [ids, condition] = await failedAround(worker, world);
    const writes = ids.map((id) => ({ id, record: '"stop"', isUrgent: true }));
    const post = (some: typeof writes, only: JobCondition) => lists.store.post(world.queue.name, some, only);
    expectEqual(await post(writes, condition), ['ended', 'stuck'], 'the results');
    await world.queue.redrive(ids[1]!);
    expectEqual(await post(writes.slice(1), condition), ['ended'], 'the result after a redrive');
    expectEqual([await lists.read(ids[0], 'inbox'), await lists.read(ids[1], 'inbox')], [[], ['stop']], 'the inboxes');
  }),
];
