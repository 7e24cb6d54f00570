/** Cases that call a `QueueStore` directly, in the place of a worker. */
import type { QueueOutcome } from '../../ports/queue-store.ts';
import { expectEqual, expectThat } from '../expect.ts';
import type { EngineCase } from '../subject.ts';
import { COMPLETE, HOUR_MS, KEEP, keyed, storeCase } from './queue-worker.ts';

export const queueStoreCases: readonly EngineCase[] = [
  storeCase('jobs are claimed by priority and then in order, unless delayed or paused', async (worker, { queue }) => {
    await queue.addMany([
      { data: 'low', priority: -1 },
      { data: 'first' },
      { data: 'later', priority: 9, delayMs: HOUR_MS },
      { data: 'future', runAt: new Date('2200-01-01') },
      { data: 'second', runAt: new Date(0) },
      { data: 'high', priority: 5 },
    ]);
    await queue.pause();
    await worker.expect('', 'a paused queue');
    const counts = { waiting: 4, delayed: 2, running: 0, completed: 0, dead: 0, cancelled: 0, isPaused: true };
    expectEqual(await queue.counts(), counts, 'the counts');
    await queue.resume();
    const [, first] = await worker.expect('high first', 'a limited claim', { limit: 2 });
    await worker.settle(first, { kind: 'release', delayMs: 0 });
    const [again] = await worker.expect('first second low', 'a claim after a release');
    expectEqual(again!.attempt, 1, 'the attempt after a release');
    const { dueInMs = 0 } = await worker.store.exchange(queue.name, []);
    expectThat(dueInMs > HOUR_MS / 2 && dueInMs <= HOUR_MS, `the next job is due in ${dueInMs} ms`);
  }),

  storeCase(
    'a key runs in order, is held back by a retry, and is freed by a dead letter',
    async (worker, { queue }) => {
      await queue.addMany([...keyed('a1 b1 b2 b3'), { data: 'a2', key: 'a', priority: 9 }]);
      await queue.addMany([{ data: 'c1', key: 'c', delayMs: HOUR_MS }, ...keyed('c2')]);
      const [a1, b1] = await worker.expect('a1 b1', 'the first job of each key');
      await worker.settle(a1, { kind: 'retry', error: 'no', delayMs: HOUR_MS });
      await worker.settle(b1, { kind: 'fail', error: 'no' });
      const [b2] = await worker.expect('b2', 'the job behind a dead letter');
      expectEqual(await queue.redriveAll(), 1, 'the number of redriven jobs');
      await worker.expect('', 'a redriven job whose key is busy');
      await worker.settle(b2);
      const [redriven] = await worker.expect('b1', 'the redriven job');
      expectEqual(redriven!.attempt, 1, 'its attempt');
      await queue.cancel(a1!.id);
      await worker.expect('a2', 'the job behind a cancelled one');
    },
  ),

  storeCase('concurrent claims respect the limit of an unordered key', async (worker, { queue }) => {
    await queue.add('a0', { key: 'a', keyConcurrentMax: 2, delayMs: HOUR_MS });
    await queue.addMany(keyed('a1 a2 a3 a4 a5', 2));
    const claimed = (await Promise.all([1, 2, 3].map(() => worker.claim({ limit: 1 })))).flat();
    claimed.push(...(await worker.claim()));
    expectEqual(claimed.map(({ data }) => JSON.parse(data)).sort(), ['a1', 'a2'], 'the claimed jobs');
    await queue.add('other');
    await worker.settle(claimed[0], { kind: 'retry', error: 'no', delayMs: HOUR_MS });
    await worker.expect('other a3', 'a job that gets a slot goes last');
  }),

  storeCase('an expired claim cannot settle or extend its successor', async (worker, { queue }) => {
    const id = await queue.add('x');
    const [stale] = await worker.expect('x', 'the first claim', { ttlMs: 1 });
    await worker.expiry();
    const [fresh] = await worker.expect('x', 'the second claim');
    expectEqual([fresh!.attempt, fresh!.crashes], [2, 1], 'its attempt and crashes');
    const outcomes: QueueOutcome[] = [COMPLETE, { kind: 'fail', error: 'no' }, { kind: 'release', delayMs: 0 }];
    for (const outcome of outcomes)
      expectThat(!(await worker.settle(stale, outcome)), `a stale ${outcome.kind} counted`);
    const { lost } = await worker.store.extend(queue.name, [{ id, claimId: stale!.claimId, progress: '1' }], 1);
    expectEqual(lost, [id], 'the lost claims');
    expectThat(await worker.settle(fresh, { kind: 'complete', result: '"é\\u0000"' }), 'the completion was rejected');
    const { state, result, progress } = (await queue.get(id))!;
    expectEqual({ state, result, progress }, { state: 'completed', result: 'é\0' }, 'the job');
  }),

  storeCase('a repeated claim returns the same jobs', async (worker, { queue }) => {
    await queue.addMany([{ data: 'x' }, { data: 'y' }]);
    const [first] = await worker.expect('x', 'a repeat of a lost request', { limit: 1, isRepeat: true });
    const [again] = await worker.expect('x', 'the repeat', { limit: 1, isRepeat: true, claimId: first!.claimId });
    expectEqual(again!.attempt, 1, 'its attempt');
  }),

  storeCase('suspects are claimed one at a time', async (worker, { queue }) => {
    await queue.addMany([{ data: 'x' }, { data: 'y' }]);
    for (const round of ['first', 'second']) {
      await worker.expect('x y', `the ${round} claim`, { ttlMs: 1 });
      await worker.expiry();
    }
    await queue.addMany([{ data: 'v' }, { data: 'w' }]);
    await worker.expect('v', 'a claim that accepts no suspect', { acceptsSuspect: false, limit: 1 });
    await worker.expect('x w', 'a claim that accepts one');
  }),

  storeCase('a duplicate is dropped only until its twin has started', async (worker, { queue }) => {
    const dedupeKey = 'd';
    const [id, same] = await queue.addMany([
      { data: 'one', dedupeKey, delayMs: HOUR_MS },
      { data: 'two', dedupeKey },
    ]);
    expectEqual([same, await queue.add('three', { dedupeKey })], [id, id], 'the ids of duplicates');
    await worker.expect('', 'a delayed twin');
    expectEqual(await queue.add('four', { dedupeKey, debounce: true }), id, 'the id after a debounce');
    await worker.expect('four', 'the debounced job');
    const successor = await queue.add('five', { dedupeKey, key: 'k', debounce: true });
    expectThat(successor !== id, 'a running job made another a duplicate');
    await queue.add('six', { dedupeKey, key: 'k', debounce: true, delayMs: HOUR_MS });
    await worker.expect('', 'a job that a debounce has put off');
    await queue.cancel(successor);
    await queue.add('seven', { dedupeKey, key: 'k', debounce: true });
    await worker.expect('seven', 'the job after a cancelled twin');
  }),

  storeCase('a cancelled job keeps its key until its claim ends', async (worker, { queue }) => {
    await queue.addMany(keyed('a1 a2'));
    const [job] = await worker.expect('a1', 'the first job');
    const { id, claimId } = job!;
    expectEqual(await queue.cancel(id), true, 'cancelling a running job');
    const extension = await worker.store.extend(queue.name, [{ id, claimId }], HOUR_MS);
    expectEqual([extension.lost, extension.cancelled], [[], [id]], 'the lost and cancelled claims');
    await worker.expect('', 'the key of a job that is still running');
    await worker.settle(job, { kind: 'retry', error: 'aborted', delayMs: 0 });
    await worker.expect('a2', 'the next job');
    expectEqual([(await queue.get(id))?.state, await queue.cancel(id)], ['cancelled', false], 'the cancelled job');
  }),

  storeCase('cancelling only queued jobs leaves the running ones alone', async (worker, { queue }) => {
    // A store may claim this many jobs without changing their rows.
    const ids = await queue.addMany(Array.from({ length: 42 }, () => ({ data: 'x' })));
    const jobs = await worker.expect(Array(40).fill('x').join(' '), 'the claim', { limit: 40 });
    expectEqual(await worker.store.cancel(queue.name, ids, 'queued'), 2, 'the number of cancelled jobs');
    const claims = jobs.map(({ id, claimId }) => ({ id, claimId }));
    expectEqual(await worker.store.extend(queue.name, claims, HOUR_MS), { lost: [], cancelled: [] }, 'the renewal');
  }),

  storeCase('jobs are listed in pages, purged, and deleted after their retention', async (worker, { queue }) => {
    await queue.addMany([...'abcde'].map((data) => ({ data })));
    const pages = async (state: 'waiting' | 'completed', cursor?: string): Promise<string> => {
      const { jobs, next } = await queue.list(state, { limit: 2, cursor });
      return jobs.map(({ data }) => data).join('') + (next === undefined ? '' : await pages(state, next));
    };
    expectEqual([...(await pages('waiting'))].sort().join(''), 'abcde', 'the waiting jobs');
    const [dead, ...others] = await worker.expect('a b c d e', 'the claim');
    await worker.settle(dead, { kind: 'fail', error: 'né \0' });
    for (const job of others) await worker.settle(job);
    expectEqual(await pages('completed'), 'edcb', 'the completed jobs');
    expectEqual((await queue.counts({ limit: 3 })).completed, 3, 'a limited count');
    expectThat((await worker.store.names()).includes(queue.name), 'the queue is not listed');
    await worker.store.maintain(queue.name, { ...KEEP, keepMs: 0 });
    expectEqual([await pages('completed'), (await queue.get(dead!.id))?.error], ['', 'né \0'], 'what is kept');
    expectEqual([await queue.purge('dead'), await queue.get(dead!.id)], [1, undefined], 'the purge');
  }),
];
