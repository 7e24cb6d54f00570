/** Cases for the order of a key's jobs when one of them fails. */
import { sleep } from '../../runtime/async/time.ts';
import { expectEqual, expectThat } from '../expect.ts';
import type { EngineCase } from '../subject.ts';
import { queueCase } from './queue-case.ts';
import { HOUR_MS, keyed } from './queue-worker.ts';

const ONCE = { pollMs: 50, attemptsMax: 1 };

export const queueOrderCases: readonly EngineCase[] = [
  queueCase('a dead letter holds its ordered key until it is redriven or deleted', async ({ queue, client }) => {
    const broken = new Set(['a1', 'b1', 'c1']);
    const done: string[] = [];
    const handle = ({ data }: { readonly data: string }): void => {
      if (broken.has(data)) throw new Error('broken');
      done.push(data);
    };
    const drain = async (): Promise<string[]> => {
      await queue.work(handle, ONCE).stopWhenEmpty({ includeDelayed: true });
      return done.splice(0);
    };
    const deadOf = async (key: string): Promise<readonly string[]> =>
      (await client.shared.backend.queues!.listDeadOfKey(queue.name, key, 10)).ids;
    const [a1, , b1] = await queue.addMany([...keyed('a1 a2 b1 b2'), ...keyed('c1 c2', 2)]);
    expectEqual(await drain(), ['c2'], 'the jobs beside the dead letters');
    const dead = (await queue.list('dead')).jobs.map(({ data, holdsKey }) => `${data} ${holdsKey}`);
    expectEqual(dead.sort(), ['a1 true', 'b1 true', 'c1 undefined'], 'the dead letters');
    const holders = (await queue.keyHolders(10)).map(({ key }) => key);
    expectEqual(holders.sort(), ['a', 'b'], 'the keys that are held');
    const errorGroup = (await queue.stats()).errors[0]!.id;
    expectEqual((await queue.counts({ errorGroup })).dead, 3, 'the dead letters of a group of errors');
    const counts = await client.shared.backend.queues!.counts(queue.name, 10, { dead: 2 });
    expectThat(counts.dead >= 2 && counts.waiting === 2, 'a lower limit for one state changes no other count');
    expectEqual(await deadOf('a'), [a1], 'the dead letters of a key');
    broken.clear();
    await queue.redrive(a1!);
    expectEqual(await drain(), ['a1', 'a2'], 'the jobs after a redrive');
    await queue.delete(b1!);
    expectEqual(await drain(), ['b2'], 'the jobs after a deletion');
    expectEqual([await deadOf('a'), await deadOf('b')], [[], []], 'the dead letters of the keys afterwards');
  }),

  queueCase(
    'a worker that skips lets later jobs pass, and dead letters are listed and redriven by key',
    async ({ queue }) => {
      await queue.addMany(keyed('a1 b1 a2 b2 a3'));
      const fail = (): Promise<never> => Promise.reject(new Error('down'));
      await queue.work(fail, { ...ONCE, whenPoisoned: 'skip' }).stopWhenEmpty({ includeDelayed: true });
      const first = await queue.list('dead', { key: 'a', limit: 2 });
      const second = await queue.list('dead', { key: 'a', limit: 2, cursor: first.next });
      const pages = [first, second].map(({ jobs }) => jobs.map(({ data }) => data));
      expectEqual([pages, second.next], [[['a3', 'a2'], ['a1']], undefined], 'the pages');
      expectEqual(await queue.redriveAll({ key: 'a' }), 3, 'the redriven jobs');
      const done: string[] = [];
      await queue.work(({ data }) => void done.push(data), ONCE).stopWhenEmpty({ includeDelayed: true });
      expectEqual([done, (await queue.counts()).dead], [['a1', 'a2', 'a3'], 2], 'the jobs, and the dead letters left');
    },
  ),

  queueCase(
    'each key has its own debounce, and its dead letter is found by its dedupeKey',
    async ({ queue, until }) => {
      const handled: string[] = [];
      for (const key of [undefined, 'a', 'b'])
        for (const data of ['old', 'new'])
          await queue.add(`${data} ${key}`, { dedupeKey: 'page', debounce: true, key });
      await queue.add('other', { dedupeKey: 'other', debounce: true });
      queue.work(
        ({ data, key }) => {
          if (handled.push(`${data} under ${key}`) <= 4) throw new Error('down');
        },
        { pollMs: 50, attemptsMax: 1 },
      );
      await until('the dead letters', async () => (await queue.counts()).dead === 4);
      const expected = ['new a under a', 'new b under b', 'new undefined under undefined', 'other under undefined'];
      expectEqual(handled.toSorted(), expected, 'the attempts');
      const { jobs } = await queue.list('dead', { dedupeKey: 'page' });
      expectEqual(jobs.map(({ key, dedupeKey }) => key ?? dedupeKey).sort(), ['a', 'b', 'page'], 'the dead letters');
      const held = await queue.add('held', { dedupeKey: 'page', debounce: true });
      expectEqual(await queue.redriveAll({ dedupeKey: 'page' }), 3, 'the number of redriven jobs');
      await queue.result(held);
    },
  ),

  queueCase('a job that keeps being replaced runs after its waitMaxMs', async ({ queue, client, subject, until }) => {
    const waitMaxMs = 400;
    const limited = { dedupeKey: 'limited', delayMs: HOUR_MS, debounce: { waitMaxMs } };
    const { transaction, shared } = client;
    const done: string[] = [];
    await queue.add('first', { ...limited, debounce: true });
    const other = await queue.add('unlimited', { ...limited, dedupeKey: 'other', debounce: true });
    const [id] = await queue.addMany([
      { data: 'second', ...limited },
      { data: 'still unlimited', ...limited, dedupeKey: 'other', debounce: true },
    ]);
    const { addedAt, runAt = addedAt } = (await queue.get(id!))!;
    expectThat(runAt.getTime() - addedAt.getTime() < HOUR_MS / 2, 'the job was put off beyond its waitMaxMs');
    await sleep(subject.env, waitMaxMs + 50);
    if (transaction !== undefined && shared.backend.queues!.completeWithin !== undefined)
      await transaction(async (tx) => void (await queue.add('third', { ...limited, tx })));
    expectEqual(await queue.add('last', limited), id, 'the id of an overdue job');
    // The first payload of the next job begins a new wait.
    queue.work(({ data }) => void done.push(data), { pollMs: 50 });
    await queue.result(id!);
    await until('a job that is replaced all the time', async () => {
      if (done.length === 1) await queue.add('again', { ...limited, delayMs: waitMaxMs });
      return done.length > 1;
    });
    expectEqual(done.slice(0, 2), ['last', 'again'], 'the payloads');
    expectEqual((await queue.get(other))?.state, 'delayed', 'the job without a waitMaxMs');
  }),

  queueCase('the latest payload of a debounce is handled last, also after a retry', async ({ queue, until }) => {
    const debounced = { dedupeKey: 'product', debounce: true };
    const attempts: string[] = [];
    const id = await queue.add('old', debounced);
    queue.work(
      ({ data, key, attempt }) => {
        attempts.push(`${data} ${key}`);
        if (data === 'old' && attempt === 1) throw new Error('down');
      },
      { pollMs: 50, retryDelayMs: () => HOUR_MS },
    );
    await until('the retry', async () => (await queue.get(id))?.state === 'delayed');
    await queue.add('replaced', debounced);
    const latest = await queue.add('new', debounced);
    await queue.result(await queue.add('unrelated', { dedupeKey: 'other', debounce: true }));
    await queue.runNow(id);
    await queue.result(latest);
    expectEqual(
      attempts,
      ['old', 'unrelated', 'old', 'new'].map((data) => `${data} undefined`),
      'the attempts',
    );
  }),
];
