/** Cases for the priorities, updates, deletions and limits of a `QueueStore`. */
import { sleep } from '../../runtime/async/time.ts';
import { expectEqual, expectThat } from '../expect.ts';
import type { EngineCase } from '../subject.ts';
import { HOUR_MS, KEEP, keyed, listAll, storeCase } from './queue-worker.ts';

const NOW = { delayMs: 0, runAtMs: undefined };
const LATER = { delayMs: HOUR_MS, runAtMs: undefined };

export const queueManagementCases: readonly EngineCase[] = [
  storeCase('an unordered key gives its slots by priority', async (worker, { queue }) => {
    const tenant = { key: 'a', keyConcurrentMax: 2 };
    await queue.addMany([...keyed('a1 a2', 2)]);
    const [a1, a2] = await worker.expect('a1 a2', 'the first jobs');
    const [, , raised] = await queue.addMany([{ data: 'low', priority: -1, ...tenant }, ...keyed('a3 a4', 2)]);
    await queue.add('urgent', { priority: 9, ...tenant });
    await worker.store.update(queue.name, [raised!], { priority: 5 });
    await worker.settle(a1);
    const [urgent] = await worker.expect('urgent', 'the job for the first free slot');
    await worker.settle(a2);
    await worker.expect('a4', 'the job whose priority was raised');
    await worker.settle(urgent, { kind: 'release', delayMs: HOUR_MS, yieldsSlot: true });
    await worker.expect('a3', 'the job behind a postponed one');
  }),

  storeCase('paging skips no job that gets its slot meanwhile', async (worker, { queue }) => {
    const [blocker] = await queue.addMany(keyed('a0 a1 a2 b1 c1 d1 e1'));
    let pages = 0;
    const listed = await listAll(queue, 'waiting', 2, async () => {
      if (++pages === 2) await queue.cancel(blocker!);
      await worker.store.maintain(queue.name, KEEP);
    });
    const expected = 'a1 a2 b1 c1 d1 e1'.split(' ');
    expectEqual(
      expected.filter((data) => listed.includes(data)),
      expected,
      'the listed jobs',
    );
  }),

  storeCase('a job that is released before it starts gets its dedupe key back', async (worker, { queue }) => {
    const dedupeKey = 'd';
    const id = await queue.add('stale', { dedupeKey });
    await worker.settle((await worker.expect('stale', 'the first claim'))[0], {
      kind: 'release',
      delayMs: HOUR_MS,
      dedupeKey,
    });
    expectEqual(await queue.add('latest', { dedupeKey, debounce: true }), id, 'the id after a debounce');
    const [latest] = await worker.expect('latest', 'the debounced job');
    const successor = await queue.add('next', { dedupeKey, delayMs: HOUR_MS });
    expectThat(await worker.settle(latest, { kind: 'release', delayMs: 0, dedupeKey }), 'the release was rejected');
    expectEqual(await queue.add('again', { dedupeKey }), successor, 'the job that has the key');
  }),

  storeCase('the delay and the priority of a queued job can be changed', async (worker, { queue }) => {
    const update = worker.store.update.bind(worker.store, queue.name);
    const [a, b, , late] = await queue.addMany([
      ...[...'abc'].map((data) => ({ data })),
      { data: 'late', delayMs: HOUR_MS },
    ]);
    expectEqual(await update([a!, late!], { due: NOW }), 2, 'the number of changed jobs');
    await update([b!], { priority: 1, due: LATER });
    await update([late!], { priority: 2 });
    await worker.expect('late a c', 'the claim');
    expectEqual(await update([a!], { due: LATER }), 0, 'the number of running jobs that were changed');
    const { state, priority } = (await queue.get(b!))!;
    expectEqual({ state, priority }, { state: 'delayed', priority: 1 }, 'the job that was put off');
  }),

  storeCase('concurrent claims respect the limit of the queue', async (worker, { queue }) => {
    await queue.addMany([...'abcdefgh'].map((data) => ({ data })));
    const limited = { limit: 2, runningMax: 3 };
    const claimed = (await Promise.all([1, 2, 3].map(() => worker.claim(limited)))).flat();
    for (const _ of [1, 2]) claimed.push(...(await worker.claim(limited)));
    expectEqual(claimed.length, 3, 'the number of claimed jobs');
    const { id, claimId } = claimed[0]!;
    const request = { ...limited, claimId, isRepeat: false, ttlMs: HOUR_MS, acceptsSuspect: true };
    const { jobs } = await worker.store.exchange(
      queue.name,
      [{ id, claimId, kind: 'complete', result: undefined }],
      request,
    );
    expectEqual(jobs.length, 1, 'the number of jobs in exchange for one');
  }),

  storeCase('finished jobs are deleted by id and by count', async (worker, { queue }) => {
    const ids = await queue.addMany([...'abcde'].map((data) => ({ data })));
    for (const job of await worker.expect('a b c d', 'the claim', { limit: 4 })) await worker.settle(job);
    expectEqual(await worker.store.delete(queue.name, ids.slice(3)), 1, 'the number of deleted jobs');
    await worker.store.maintain(queue.name, { ...KEEP, keepMax: 2, keepDeadMax: 0 });
    expectEqual(
      [await listAll(queue, 'completed', 10), await listAll(queue, 'waiting', 10)],
      [['c', 'b'], ['e']],
      'what is kept',
    );
  }),

  storeCase('values come back whole, unless they are left out on request', async (worker, { queue }) => {
    const text = (length: number): string => JSON.stringify('x'.repeat(length));
    const ids = await queue.addMany([...'abc'].map((data) => ({ data })));
    const results = [text(10), text(64_000), text(100_000)];
    const [progress, options] = [text(16_000), `{"padding":${text(48_000)}}`];
    const settlements = (await worker.expect('a b c', 'the claim')).map(
      ({ id, claimId }, index) =>
        ({ id, claimId, progress, options, kind: 'complete', result: results[index] }) as const,
    );
    expectEqual((await worker.store.exchange(queue.name, settlements)).rejected, [], 'the rejected settlements');
    for (const job of await worker.store.get(queue.name, ids)) {
      const isWhole =
        job.result === results[ids.indexOf(job.id)] && job.progress === progress && job.options === options;
      expectThat(isWhole, `a value of job ${job.data} has changed`);
    }
    const { jobs } = await worker.store.list(queue.name, 'completed', 10, undefined, 100);
    const shown = jobs.map(({ data, result, isAbridged }) => (isAbridged === true ? `${data} ${result}` : data));
    expectEqual(shown.sort(), ['"a"', 'null undefined', 'null undefined'], 'the abridged page');
  }),

  storeCase('the age of the oldest waiting job is reported for any priority', async (worker, { queue, subject }) => {
    await queue.add('delayed', { delayMs: HOUR_MS });
    expectEqual(await worker.store.waitingMs(queue.name), 0, 'the age without waiting jobs');
    await queue.add('old', { priority: -5 });
    await sleep(subject.env, 60);
    await queue.addMany([{ data: 'new' }, { data: 'urgent', priority: 5 }]);
    const ageMs = await worker.store.waitingMs(queue.name);
    expectThat(ageMs >= 50 && ageMs < HOUR_MS, `the oldest job has waited ${ageMs} ms`);
  }),
];
