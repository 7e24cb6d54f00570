/** Cases for workflows: first those that call a `JournalStore` directly, then whole runs. */
import type { QueueOutcome } from '../../ports/queue-store.ts';
import { randomId } from '../../runtime/random-id.ts';
import { expectCode, expectEqual, expectThat } from '../expect.ts';
import { COMPLETE, HOUR_MS, keyed } from '../queues/queue-worker.ts';
import { type EngineCase, hasOneWriter } from '../subject.ts';
import { listCase, workflowCase } from './workflow-case.ts';

const suspend = (inboxSeen: number): QueueOutcome => ({
  kind: 'release',
  delayMs: HOUR_MS,
  yieldsSlot: true,
  inboxSeen,
});
const QUICK = { pollMs: 50 };
const ODD_TEXT = 'é😀\0\ud800\'"\\';

export const workflowCases: readonly EngineCase[] = [
  listCase(
    'only the holder of a claim extends a journal, and a repeat changes nothing',
    async (worker, lists, { queue }) => {
      await queue.addMany([{ data: 'a' }, { data: 'b' }]);
      const [expired] = await worker.expect('a b', 'the first claim', { ttlMs: 100 });
      await worker.expiry();
      expectEqual(await lists.append([expired, 0, 'late']), ['refused'], 'a write after the claim has ended');
      const [a, b] = await worker.expect('a b', 'the second claim');
      expectEqual(
        await lists.append([expired, 0, 'late'], [b, 0, 'b']),
        ['refused', 0],
        'a write of the former holder',
      );
      await lists.post([a!.id], 'message');
      expectEqual(await lists.append([a, 0, ODD_TEXT], [b, 1, 'c']), [1, 0], 'the lengths of the inboxes');
      expectEqual(await lists.append([a, 0, 'other']), [1], 'a repeated write');
      expectEqual((await queue.get(a!.id))?.crashes, 0, 'the crashes after a write');
      await queue.cancel(b!.id);
      expectEqual(await lists.append([b, 2, 'd']), ['refused'], 'a write to a cancelled job');
      expectEqual(await lists.read(a!.id, 'journal'), [ODD_TEXT], 'the first journal');
      expectEqual(await lists.read(b!.id, 'journal', 1), ['c'], 'the end of the second journal');
    },
  ),

  listCase('a message wakes a suspended job, whether it comes before or after', async (worker, lists, { queue }) => {
    await queue.addMany([{ data: 'before' }, { data: 'after' }, { data: 'seen' }]);
    const later = await queue.add('later', { delayMs: HOUR_MS });
    const [before, after, seen] = await worker.expect('before after seen', 'the first claim');
    await lists.post([before!.id, seen!.id, later], 1);
    await worker.settle(before, suspend(0));
    await worker.settle(after, suspend(0));
    await worker.settle(seen, suspend(1));
    await worker.expect('before', 'the job that had not seen its message');
    await lists.post([after!.id], 1);
    const [again] = await worker.expect('after', 'the job that got a message');
    expectEqual(again!.attempt, 1, 'the attempt after a suspension');
    await lists.post([later], 2, { isUrgent: true });
    await worker.expect('later', 'a new job after an urgent message');
    expectEqual(await lists.read(later, 'inbox'), [1, 2], 'the inbox');
  }),

  listCase(
    'a suspended job keeps an ordered key, and waits again for a shared one',
    async (worker, lists, { queue }) => {
      await queue.addMany([...keyed('a1 a2'), ...keyed('b1 b2 b3', 2)]);
      const jobs = await worker.claim();
      const [a1, b1, b2] = ['a1', 'b1', 'b2'].map((name) => jobs.find(({ data }) => data === `"${name}"`));
      for (const job of [a1, b1]) await worker.settle(job, suspend(0));
      await worker.expect('b3', 'the job that got the shared slot');
      await lists.post([a1!.id, b1!.id], 1);
      await worker.expect('a1', 'the woken job that has a slot');
      await worker.settle(b2);
      await worker.expect('b1', 'the woken job that waited for one');
    },
  ),

  listCase('no message is lost while several race with a suspension', async (worker, lists, { queue }) => {
    await queue.addMany([{ data: 'a' }, { data: 'b' }]);
    for (let round = 0; round < 4; round++) {
      const jobs = await worker.claim();
      expectEqual(jobs.length, 2, `the jobs that are awake in round ${round}`);
      const ids = jobs.map(({ id }) => id);
      const suspensions = jobs.map((job) => worker.settle(job, suspend(2 * round)));
      await Promise.all([lists.post(ids, round), ...suspensions, lists.post(ids.toReversed(), `${round}`)]);
      expectEqual((await lists.read(ids[0], 'inbox')).length, 2 * round + 2, 'the length of an inbox');
    }
  }),

  listCase(
    'finished jobs refuse messages, and take their lists with them',
    async (worker, lists, { queue, subject }) => {
      const ids = await queue.addMany(['done', 'failed', 'dead'].map((data) => ({ data })));
      const [done, failed, dead] = await worker.claim();
      await lists.append([done, 0, 1], [failed, 0, 1]);
      await lists.post([done!.id], 1);
      await worker.settle(done, COMPLETE);
      await worker.settle(failed, { kind: 'complete', result: '"why"', isAbandoned: true });
      await worker.settle(dead, { kind: 'fail', error: 'stuck' });
      const { state, result } = (await queue.get(failed!.id))!;
      expectEqual({ state, result }, { state: 'cancelled', result: 'why' }, 'an abandoned job');
      expectEqual(
        await lists.post([...ids, randomId(subject.env)], 2),
        ['ended', 'ended', 'stuck', 'ended'],
        'the accepted messages',
      );
      expectEqual((await queue.get(dead!.id))?.state, 'dead', 'a dead letter after a message');
      await queue.purge('completed');
      const left = [
        await lists.read(done!.id, 'journal'),
        await lists.read(done!.id, 'inbox'),
        await lists.read(failed!.id, 'journal'),
      ];
      expectEqual(left, [[], [], [1]], 'the lists after one job was deleted');
    },
  ),

  listCase('a large journal is read in pages', async (worker, lists, { queue }) => {
    await queue.addMany([{ data: 'a' }, { data: 'b' }]);
    const [a, b] = await worker.claim();
    const values = [...'1234567'].map((digit) => digit.repeat(750_000));
    for (const [position, value] of values.entries()) await lists.append([a, position, value], [b, position, position]);
    await lists.post([a!.id], values[0]);
    expectThat((await lists.read(a!.id, 'journal')).join() === values.join(), 'the journal has changed');
    expectThat((await lists.read(a!.id, 'inbox'))[0] === values[0], 'the inbox has changed');
  }),

  workflowCase(
    'a run waits for a signal, a timer and children, and compensates',
    async ({ client: { shared }, queue, until }) => {
      const undone: unknown[] = [];
      const child = shared.workflow(`child ${queue.name}`, (wf, n: number) => wf.step('double', () => 2 * n));
      const parent = shared.workflow(queue.name, async (wf) => {
        await wf.step('first', () => ODD_TEXT, { compensate: ({ result }) => undone.push(result) });
        const numbers = await wf.receive<number[]>('numbers');
        await wf.sleep('pause', 30);
        return Promise.all(numbers.map((n) => wf.child('child', child, n)));
      });
      for (const each of [parent, child]) each.work(QUICK);
      for (const id of ['1', '1', '2']) await parent.start(id);
      await until('both runs to wait', async () => (await parent.list('waiting')).runs.length === 2);
      await parent.signal('1', 'numbers', [1, 2, 3]);
      await parent.cancel('2');
      expectEqual(await parent.result('1'), [2, 4, 6], 'the result');
      await expectCode(() => parent.result('2'), 'refused', 'the result of a cancelled run');
      expectEqual(
        { undone, state: (await parent.get('2'))?.state },
        { undone: [ODD_TEXT], state: 'cancelled' },
        'that run',
      );
    },
  ),

  workflowCase('starts, signals and steps take part in transactions', async ({ client, queue }) => {
    const { shared } = client;
    const { transactions, syncTransactions } = shared.backend;
    if (client.transaction === undefined || (transactions ?? syncTransactions) === undefined) return;
    const booking = shared.workflow(queue.name, async (wf) => {
      const book = (tx: unknown, { attempt }: { attempt: number }): unknown => {
        const end = (): number => {
          if (attempt === 1) throw new Error('roll back');
          return attempt;
        };
        if (!hasOneWriter(client)) return queue.add(`booked ${attempt}`, { tx }).then(end);
        shared.within(tx).add(queue, `booked ${attempt}`);
        return end();
      };
      return Promise.all([wf.transaction('book', book, { retryDelayMs: () => 1 }), wf.receive('paid')]);
    });
    const rolledBack = client.transaction(async (tx) => {
      await booking.start('never', undefined, { tx });
      throw new Error('roll back');
    });
    await rolledBack.catch(() => {});
    await client.transaction(async (tx) => {
      await booking.start('1', undefined, { tx });
      await booking.signal('1', 'paid', 20, { tx });
    });
    booking.work(QUICK);
    expectEqual(await booking.result('1'), [2, 20], 'the result');
    expectEqual(
      (await queue.list('waiting')).jobs.map(({ data }) => data),
      ['booked 2'],
      'the committed writes',
    );
    expectEqual(await booking.get('never'), undefined, 'a run whose transaction was rolled back');
  }),

  listCase(
    'a transaction writes a record only under the claim, and only once',
    async (worker, lists, { client, queue }) => {
      const { store } = worker;
      if (client.transaction === undefined || store.appendWithin === undefined) return;
      await queue.add('a');
      const [job] = await worker.claim();
      const results: boolean[] = [];
      for (const [claimId, record] of [
        [job!.id, '0'],
        [job!.claimId, '1'],
        [job!.claimId, '2'],
      ] as const)
        await client.transaction(async (tx) => {
          results.push(
            await store.appendWithin!(tx, queue.name, { id: job!.id, claimId, position: 0, record }, HOUR_MS),
          );
        });
      expectEqual([results, await lists.read(job!.id, 'journal')], [[false, true, false], [1]], 'the writes');
    },
  ),
];
