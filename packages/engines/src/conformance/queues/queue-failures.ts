/** Ways in which job queues are known to lose, repeat or stall jobs. */
import { randomId } from '../../runtime/random-id.ts';
import { expectEqual, expectThat } from '../expect.ts';
import type { EngineCase } from '../subject.ts';
import { HOUR_MS, keyed, storeCase } from './queue-worker.ts';

export const queueFailureCases: readonly EngineCase[] = [
  storeCase('an add that is repeated after its job has completed adds nothing', async (worker, { queue, subject }) => {
    const id = randomId(subject.env);
    const unset = { options: undefined, runAtMs: undefined, key: undefined, dedupeKey: undefined };
    const job = { ...unset, id, data: '"x"', priority: 0, delayMs: 0, keyConcurrentMax: 1, replaces: false };
    await worker.store.add(queue.name, [job]);
    await worker.settle((await worker.expect('x', 'the first claim'))[0]);
    expectEqual(await worker.store.add(queue.name, [job]), [id], 'the ids of the repeat');
    await worker.expect('', 'the claim after the repeat');
  }),

  storeCase('jobs that have started never conflict over a dedupe key', async (worker, { queue }) => {
    const dedupeKey = 'd';
    await queue.add('one', { dedupeKey });
    const [one] = await worker.expect('one', 'the first job');
    await queue.add('two', { dedupeKey, delayMs: HOUR_MS });
    await worker.settle(one, { kind: 'retry', error: 'no', delayMs: 0 });
    await worker.settle((await worker.expect('one', 'a retry beside its successor'))[0], { kind: 'fail', error: 'no' });
    await queue.redriveAll();
    await worker.settle((await worker.expect('one', 'a redrive beside its successor'))[0]);
    await queue.add('three', { dedupeKey, debounce: true });
    await worker.settle((await worker.expect('three', 'the successor'))[0]);
    await queue.add('four', { dedupeKey });
    await worker.expect('four', 'a job whose twins have completed');
  }),

  storeCase('a redrive resets the crashes, but not the fence', async (worker, { queue }) => {
    await queue.add('x');
    const [stale] = await worker.expect('x', 'the first claim', { ttlMs: 1 });
    await worker.expiry();
    await worker.settle((await worker.expect('x', 'the second claim'))[0], { kind: 'fail', error: 'no' });
    await queue.redriveAll();
    const [fresh] = await worker.expect('x', 'the claim after the redrive');
    expectEqual([fresh!.attempt, fresh!.crashes], [stale!.attempt, 0], 'its attempt and crashes');
    expectThat(!(await worker.settle(stale)), 'a claim from before the redrive completed the job');
  }),

  storeCase('concurrent claims stay within their limits and share no job', async (worker, { queue }) => {
    await queue.addMany([...'abcdefghij'].map((data) => ({ data })));
    const claims = await Promise.all([1, 2, 3].map(() => worker.claim({ limit: 2 })));
    for (const { length } of claims) expectThat(length <= 2, `a claim of 2 returned ${length} jobs`);
    const all = [...claims.flat(), ...(await worker.claim())].map(({ data }) => JSON.parse(data));
    expectEqual(all.sort().join(''), 'abcdefghij', 'the claimed jobs');
  }),

  storeCase('the backlog of a blocked key does not starve other keys', async (worker, { queue }) => {
    await queue.addMany(Array.from({ length: 40 }, () => ({ data: 'a', key: 'a', priority: 9 })));
    await worker.expect('a', 'the first job of the key', { limit: 1 });
    await queue.addMany(keyed('b1'));
    await worker.expect('b1', 'the job behind the backlog', { limit: 1 });
  }),

  storeCase(
    'a job that is added while the last one of its key completes is not forgotten',
    async (worker, { queue }) => {
      await queue.addMany(keyed('a0'));
      for (let round = 0; round < 8; round++) {
        const [last] = await worker.expect(`a${round}`, `the claim of round ${round}`);
        const race = [() => worker.settle(last), () => queue.addMany(keyed(`a${round + 1}`))];
        await Promise.all((round % 2 === 0 ? race : race.reverse()).map((start) => start()));
      }
    },
  ),
];
