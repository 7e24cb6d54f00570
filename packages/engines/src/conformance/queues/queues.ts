/** Cases for job queues with real workers. */
import { sleep } from '../../runtime/async/time.ts';
import { expectCode, expectEqual, expectThat } from '../expect.ts';
import { type EngineCase, hasOneWriter } from '../subject.ts';
import { queueCase } from './queue-case.ts';

const QUICK = { pollMs: 50, retryDelayMs: () => 1 };

export const queueCases: readonly EngineCase[] = [
  queueCase('workers run the jobs of each key in order, despite failures', async ({ queue, until }) => {
    const done: Record<string, string> = { a: '', b: '', c: '' };
    const handle: Parameters<typeof queue.work>[0] = ({ key, data, attempt }) => {
      if (data === '2' && attempt === 1) throw Object.assign(new Error('try again'), { retryAfterMs: 20 });
      done[key!] += data;
    };
    for (const _ of [1, 2]) queue.work(handle, QUICK);
    await queue.addMany([...'1234'].flatMap((data) => [...'abc'].map((key) => ({ data, key }))));
    await until('all jobs', async () => (await queue.counts()).completed === 12);
    expectEqual(done, { a: '1234', b: '1234', c: '1234' }, 'the order of each key');
  }),

  queueCase('a batch has one job per ordered key, and each job has its own outcome', async ({ queue, until }) => {
    const [, , , bad] = await queue.addMany(['a1', 'a2', 'b1', 'c1'].map((data) => ({ data, key: data[0] })));
    const batches: string[][] = [];
    queue.workBatches((jobs) => {
      batches.push(jobs.map(({ key }) => key!));
      for (const job of jobs) if (job.data === 'c1') job.fail(Object.assign(new Error('no'), { retryable: false }));
    }, QUICK);
    await until('the good jobs', async () => (await queue.counts()).completed === 3);
    await until('the dead letter', async () => (await queue.get(bad!))?.state === 'dead');
    for (const keys of batches) expectEqual(keys, [...new Set(keys)], 'the keys of a batch');
  }),

  queueCase('an add whose response is lost adds its job once', async ({ queue, client }) => {
    await queue.counts();
    client.link.set('swallow');
    await queue.add('x');
    expectEqual((await queue.counts()).waiting, 1, 'the number of jobs');
  }),

  queueCase('results, progress and cancellation reach the caller', async ({ queue, subject, until }) => {
    const options = { ...QUICK, ttlMs: subject.ttlMs };
    queue.work(async ({ data, progress, signal }) => {
      if (data === 'quick') return { answer: 42 };
      progress('half');
      await sleep(subject.env, 3_600_000, signal);
      return undefined;
    }, options);
    expectEqual(await queue.result(await queue.add('quick')), { answer: 42 }, 'the result');
    const id = await queue.add('slow');
    await until('the progress', async () => (await queue.get(id))?.progress === 'half');
    await queue.cancel(id);
    await expectCode(() => queue.result(id), 'refused', 'the result of a cancelled job');
    expectEqual((await queue.get(id))?.state, 'cancelled', 'its state');
  }),

  queueCase('a rate limit puts off only its own key', async ({ queue, until }) => {
    const [, second] = await queue.addMany([...'aab'].map((key) => ({ data: key, key })));
    queue.work(() => {}, { ...QUICK, keyRateLimit: { max: 1, windowMs: 3_600_000 } });
    await until('the limit', async () => (await queue.get(second!))?.state === 'delayed');
    await until('the other jobs', async () => (await queue.counts()).completed === 2);
    expectEqual((await queue.get(second!))?.attempts, 0, 'the attempts of the job that was put off');
  }),

  queueCase('jobs are added and completed in transactions', async ({ queue, client, until }) => {
    if (client.transaction === undefined || client.shared.backend.queues!.completeWithin === undefined)
      return expectCode(() => queue.add('x', { tx: {} }), 'unsupported', 'add() with a transaction');
    const failure = new Error('roll back');
    const rolledBack = client.transaction(async (tx) => {
      await queue.add('never', { tx });
      throw failure;
    });
    expectThat((await rolledBack.catch((error: unknown) => error)) === failure, 'the transaction did not fail');
    await client.transaction(async (tx) => void (await queue.add('parent', { tx, key: 'k' })));
    const seen: string[] = [];
    queue.work(async ({ data, attempt, transaction }) => {
      seen.push(`${data} ${attempt}`);
      if (data !== 'parent') return;
      const child = `child of ${attempt}`;
      const end = (): void => {
        if (attempt === 1) throw failure;
      };
      await transaction((tx) => {
        if (!hasOneWriter(client)) return queue.add(child, { tx, key: 'k' }).then(end);
        client.shared.within(tx).add(queue, child, { key: 'k' });
        return end();
      });
      throw new Error('too late to fail');
    }, QUICK);
    await until('both jobs', async () => (await queue.counts()).completed === 2);
    expectEqual(seen, ['parent 1', 'parent 2', 'child of 2 1'], 'the attempts');
  }),

  queueCase('a completion whose transaction was rolled back has not happened', async ({ queue, client }) => {
    const { transaction } = client;
    if (transaction === undefined || client.shared.backend.queues!.completeWithin === undefined) return;
    const id = await queue.add('x');
    queue.work(async ({ attempt, complete }) => {
      await transaction(async (tx) => {
        await complete(tx, `attempt ${attempt}`);
        if (attempt === 1) throw new Error('roll back');
      }).catch(() => {});
    }, QUICK);
    expectEqual(await queue.result(id), 'attempt 2', 'the result');
  }),
];
