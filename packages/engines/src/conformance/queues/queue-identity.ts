/** Cases for chosen ids, versions and the keys of dead letters, which call a `QueueStore` directly. */

import type { QueueJobOptions } from '../../features/queue-jobs/job-options.ts';
import { newJob } from '../../features/queue-jobs/new-jobs.ts';
import { type AddedIds, VERSION_MAX } from '../../ports/queue-store.ts';
import { expectCode, expectEqual, expectThat } from '../expect.ts';
import { type EngineCase, hasOneWriter, transactionWithRetry } from '../subject.ts';
import type { QueueWorld } from './queue-case.ts';
import { type Claimed, COMPLETE, HOUR_MS, KEEP, keyed, listAll, type ManualWorker, storeCase } from './queue-worker.ts';

/** Adds jobs such as `a2`, whose version is the digit. With 0 they have none, and with 9 the greatest. */
async function addVersioned(
  { store }: ManualWorker,
  { queue, subject }: QueueWorld,
  payloads: string,
  options: QueueJobOptions = {},
): Promise<AddedIds> {
  const jobs = payloads.split(' ').map((data) => {
    const version = data[1] === '9' ? VERSION_MAX : Number(data[1]) || undefined;
    return { ...newJob(subject.env, JSON.stringify(data), options), version };
  });
  return store.add(queue.name, jobs);
}

export const queueIdentityCases: readonly EngineCase[] = [
  storeCase('a cancelled job frees its id, once its handler has stopped', async (worker, { queue, subject }) => {
    const id = 'reminder';
    await queue.addMany([{ data: 'a1', id, key: 'a', delayMs: HOUR_MS }, ...keyed('a2')]);
    await worker.expect('', 'a delayed key');
    await queue.cancel(id);
    await Promise.all([1, 2].map(() => queue.add('a3', { id, key: 'a' })));
    await worker.settle((await worker.expect('a2', 'the job behind the cancelled one'))[0]);
    const [running] = await worker.expect('a3', 'the job that has taken over the id');
    await queue.cancel(id);
    const jobs = [{ data: 'other' }, { data: 'a4', id }];
    const specs = jobs.map((job) => newJob(subject.env, JSON.stringify(job.data), job, queue.name));
    await expectCode(() => worker.store.add(queue.name, specs), 'refused', 'replacing a job that is still running');
    await worker.expect('', 'the jobs of a refused batch');
    const repeated = { ...specs[1]!, replacesCancelled: false };
    expectEqual(await worker.store.add(queue.name, [repeated]), [undefined], 'the result for an id that exists');
    const adding = queue.addMany(jobs);
    await worker.settle(running, { kind: 'release', delayMs: 0 });
    await adding;
    await worker.expect('other a4', 'an add that has waited for the handler');
    expectEqual((await queue.counts()).cancelled, 0, 'the replaced jobs');
  }),

  storeCase('a transaction adds a job under the id of one that was cancelled meanwhile', async (worker, world) => {
    const { queue, client } = world;
    if (client.transaction === undefined || worker.store.completeWithin === undefined) return;
    await queue.add('old', { id: 'x' });
    if (hasOneWriter(client)) await queue.cancel('x');
    const work = async (tx: unknown): Promise<void> => {
      // This starts the transaction's snapshot.
      await queue.add('first', { id: 'y', tx });
      if (!hasOneWriter(client)) await queue.cancel('x');
      await queue.add('new', { id: 'x', tx });
    };
    await transactionWithRetry(client, work);
    await worker.expect('first new', 'the jobs');
  }),

  storeCase('a chosen id outlives its job, until its own period ends or it is deleted', async (worker, { queue }) => {
    const { store } = worker;
    const addAll = (): Promise<unknown> => queue.addMany([...'abc'].map((id) => ({ id, data: id, key: id })));
    const completeAll = async (payloads: string, what: string): Promise<void> => {
      const jobs = await worker.claim();
      expectEqual(
        jobs
          .map(({ data }) => JSON.parse(data))
          .sort()
          .join(' '),
        payloads,
        what,
      );
      for (const job of jobs) await worker.settle(job, { kind: 'complete', result: '1' });
    };
    await Promise.all([addAll(), queue.add('unnamed')]);
    await completeAll('a b c unnamed', 'the first claim');
    await store.maintain(queue.name, { ...KEEP, keepMax: 2, keepIdsMs: HOUR_MS });
    await store.maintain(queue.name, { ...KEEP, keepMs: 0, keepIdsMs: HOUR_MS });
    expectEqual([await queue.get('a'), (await queue.counts()).completed], [undefined, 0], 'what can be read');
    expectEqual([await queue.cancel('a'), await queue.runNow('a')], [false, false], 'changing an expired job');
    await addAll();
    await completeAll('', 'jobs whose ids are remembered');
    expectEqual([await queue.delete('a'), await queue.delete('a')], [true, false], 'deleting an id twice');
    await addAll();
    await completeAll('a', 'the job whose id was deleted');
    await store.maintain(queue.name, { ...KEEP, keepIdsMs: 0 });
    await addAll();
    await completeAll('b c', 'the jobs whose ids have been forgotten');
    await store.maintain(queue.name, { ...KEEP, keepMs: 0, keepIdsMs: HOUR_MS });
    await queue.deleteAll();
    expectThat(!(await store.names()).includes(queue.name), 'the ids have outlived their queue');
  }),

  storeCase('a dead letter can keep its ordered key until it is redriven or deleted', async (worker, { queue }) => {
    const stuck = { kind: 'fail', error: 'no', keepsSlot: true } as const;
    await queue.addMany([...keyed('a1 a2 a3 a4 a5'), ...keyed('w1 w2 w3', 2)]);
    const first = await worker.claim();
    for (const job of first) await worker.settle(job, stuck);
    await worker.expect('w3', 'only the unordered key goes on');
    await queue.redrive(first.find(({ key }) => key === 'a')!.id);
    const [again] = await worker.expect('a1', 'the redriven job');
    await worker.settle(again);
    const removals = [
      (id: string) => queue.delete(id),
      () => queue.purge('dead'),
      () => worker.store.maintain(queue.name, { ...KEEP, keepDeadMs: 0 }),
    ];
    for (const [index, remove] of removals.entries()) {
      const [job] = await worker.expect(`a${index + 2}`, 'the next job of the key');
      const { id, claimId } = job!;
      const { jobs } = await worker.store.exchange(queue.name, [{ id, claimId, ...stuck }], worker.request());
      expectEqual([...jobs, ...(await worker.claim())], [], 'the jobs behind a dead letter');
      await remove(id);
    }
    await worker.expect('a5', 'the last job');
  }),

  storeCase('a job can be cancelled on condition that it has never been claimed', async (worker, { queue }) => {
    const ids = await queue.addMany([...keyed('a1 a2 a3 b1'), { data: 'late', delayMs: HOUR_MS }]);
    const [a1, b1] = await worker.expect('a1 b1', 'the first job of each key');
    await worker.settle(b1, { kind: 'release', delayMs: HOUR_MS });
    const count = await worker.store.cancel(queue.name, ids.toSpliced(2, 1), { result: '"é"' });
    const { state, result } = (await queue.get(ids[1]!))!;
    expectEqual([count, state, result], [2, 'cancelled', 'é'], 'the cancellation');
    await worker.expect('', 'a key that is still in use');
    await worker.settle(a1);
    await worker.expect('a3', 'the job behind the cancelled one');
  }),

  storeCase('a claim gets only its versions and the jobs without one, in one order', async (worker, world) => {
    const { queue } = world;
    await addVersioned(worker, world, 'a2 b1 c0 d9 e1 f2');
    await addVersioned(worker, world, 'g2 h9', { priority: 1000 });
    const [low] = await addVersioned(worker, world, 'i1', { priority: -1000 });
    expectEqual(
      [(await listAll(queue, 'waiting', 2)).length, (await queue.counts()).waiting],
      [9, 9],
      'the waiting jobs',
    );
    expectThat((await worker.store.waitingMs(queue.name)) < HOUR_MS, 'the longest wait is too long');
    await worker.expect('g2 a2 b1', 'a limited claim', { versions: [1, 2], limit: 3 });
    const [plain] = await worker.expect('c0', 'a claim without versions');
    await worker.settle(plain, { kind: 'release', delayMs: 0, version: VERSION_MAX });
    await queue.update(low!, { priority: 1 });
    await worker.expect('i1 e1', 'one version', { versions: [1] });
    await worker.expect('h9 c0 d9', 'the version that a release has set', { versions: [VERSION_MAX] });
  }),

  storeCase('a job keeps its version behind a key, a delay and crashes', async (worker, world) => {
    await addVersioned(worker, world, 'a1 b2', { key: 'k' });
    const [{ id, claimId }] = (await worker.expect('a1', 'the first job', { versions: [1] })) as [Claimed];
    const settlement = { id, claimId, ...COMPLETE };
    const { jobs } = await worker.store.exchange(world.queue.name, [settlement], worker.request({ versions: [1] }));
    expectEqual([...jobs, ...(await worker.claim({ versions: [1] }))], [], 'the next job of the key');
    const [delayed] = await worker.expect('b2', 'its own version', { versions: [2] });
    await worker.settle(delayed, { kind: 'retry', error: 'no', delayMs: HOUR_MS });
    await world.queue.runNow(delayed!.id);
    for (const crashes of [0, 1, 2]) {
      await worker.expect('', `another version after ${crashes} crashes`, { versions: [1, 3] });
      if (crashes === 2) await worker.expect('', 'a claim without suspects', { versions: [2], acceptsSuspect: false });
      await worker.expect('b2', `its own version after ${crashes} crashes`, { versions: [2], ttlMs: 1 });
      await worker.expiry();
    }
  }),
];
