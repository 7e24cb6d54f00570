/** Cases for what operators and scripts do with job queues, through the public API. */
import { sleep } from '../../runtime/async/time.ts';
import { expectEqual, expectThat } from '../expect.ts';
import type { EngineCase } from '../subject.ts';
import { queueCase } from './queue-case.ts';
import { HOUR_MS, KEEP, keyed, listAll, storeCase } from './queue-worker.ts';

const QUICK = { pollMs: 50, retryDelayMs: () => 0 };

const entries = (payloads: string): { data: string }[] => [...payloads].map((data) => ({ data }));

export const queueOperationCases: readonly EngineCase[] = [
  storeCase('an urgent job with a new key passes a backlog of other keys', async (worker, { queue }) => {
    await queue.addMany(Array.from({ length: 1001 }, (_, n) => ({ data: 'bulk', key: `${n}`, priority: -1 })));
    await queue.add('urgent', { key: 'new' });
    await worker.expect('urgent', 'the first claim', { limit: 1 });
  }),

  queueCase('the jobs of a key are listed wherever they wait', async ({ queue, client }) => {
    await queue.addMany([
      ...keyed('a1 a2 a3 a4 a5 b1', 2),
      { data: 'a6', key: 'a', keyConcurrentMax: 2, delayMs: HOUR_MS },
    ]);
    await queue.add('other', { key: 'a1' });
    await client.shared.backend.queues!.maintain(queue.name, KEEP);
    const listed = async (state: 'waiting' | 'delayed'): Promise<string> => {
      const found: unknown[] = [];
      let cursor: string | undefined;
      do {
        const { jobs, next } = await queue.list(state, { key: 'a', limit: 2, cursor });
        found.push(...jobs.map(({ data }) => data));
        cursor = next;
      } while (cursor !== undefined);
      return found.sort().join(' ');
    };
    expectEqual([await listed('waiting'), await listed('delayed')], ['a1 a2 a3 a4 a5', 'a6'], 'the jobs of the key');
    expectEqual(await queue.cancelAll({ key: 'a', state: 'delayed' }), 1, 'the cancelled delayed jobs');
    expectEqual(await queue.cancelAll({ key: 'a' }), 5, 'the other cancelled jobs');
    expectEqual((await client.shared.backend.queues!.listKey(queue.name, 'a', 10)).ids, [], 'the index');
  }),

  queueCase('jobs are cancelled by state and by key', async ({ queue }) => {
    await queue.addMany([
      ...keyed('a1 a2 b1 b2'),
      { data: 'c1', key: 'c', delayMs: HOUR_MS },
      { data: 'x', delayMs: HOUR_MS },
    ]);
    expectEqual(await queue.cancelAll({ key: 'a' }), 2, 'the cancelled jobs of a key');
    expectEqual(await queue.cancelAll({ state: 'delayed' }), 2, 'the cancelled delayed jobs');
    expectEqual((await listAll(queue, 'waiting', 10)).sort(), ['b1', 'b2'], 'the remaining jobs');
    expectEqual(await queue.cancelAll(), 2, 'the other cancelled jobs');
  }),

  queueCase('a queue is deleted with its running jobs', async ({ queue, client, subject, until }) => {
    await queue.addMany([...entries('abc'), { data: 'late', delayMs: HOUR_MS }]);
    queue.work(({ data, signal }) => (data === 'a' ? undefined : sleep(subject.env, HOUR_MS, signal)), {
      ...QUICK,
      concurrentMax: 1,
      ttlMs: subject.ttlMs,
    });
    await until('the second job', async () => (await listAll(queue, 'running', 10)).includes('b'));
    expectEqual(await queue.deleteAll(), 4, 'the number of deleted jobs');
    expectThat(!(await client.shared.backend.queues!.names()).includes(queue.name), 'the queue is still listed');
  }),

  queueCase('a chosen id adds its job once, until the job is deleted', async ({ queue, client }) => {
    // The second looks like a generated id.
    const ids = ['order 17/é', '0123456789abcdef01234567'];
    expectEqual(
      await queue.addMany([...ids, ids[0]!].map((id, index) => ({ id, data: `${index % 2}` }))),
      [...ids, ids[0]],
      'the ids',
    );
    const seen: string[] = [];
    await queue.work(({ id, data }) => void seen.push(`${id} ${data}`), QUICK).stopWhenEmpty();
    expectEqual(seen, [`${ids[0]} 0`, `${ids[1]} 1`], 'the jobs that ran');
    for (const id of ids) {
      expectEqual(
        [await queue.add('again', { id, whenUsed: 'ignore' }), (await queue.get(id))?.state],
        [id, 'completed'],
        'a repeated add',
      );
      expectEqual([await queue.delete(id), await queue.delete(id)], [true, false], 'deleting the job twice');
      await Promise.all([1, 2, 3].map(() => queue.add('new', { id })));
    }
    expectEqual(await listAll(queue, 'waiting', 10), ['new', 'new'], 'the jobs after the deletion');
    const other = client.shared.queue(`${queue.name} other`);
    expectEqual((await other.get(await other.add('own', { id: ids[0] })))?.data, 'own', 'the same id in another queue');
  }),

  queueCase('a handler postpones its job without an attempt, and an operator runs it now', async ({ queue, until }) => {
    const attempts: number[] = [];
    const id = await queue.add('x', { attemptsMax: 1 });
    queue.work(
      ({ attempt, postpone }) => (attempts.push(attempt) === 1 ? postpone({ delayMs: HOUR_MS }) : 'done'),
      QUICK,
    );
    await until('the postponement', async () => (await queue.get(id))?.state === 'delayed');
    expectEqual(await queue.runNow(id), true, 'runNow()');
    expectEqual([await queue.result(id), attempts], ['done', [1, 1]], 'the result and the attempts');
    expectEqual(await queue.update(id, { priority: 1 }), false, 'changing a finished job');
  }),

  queueCase('workers share the concurrency and the rate of a queue', async ({ queue, subject, until }) => {
    await queue.addMany(entries('abcdefgh'));
    const counted = { running: 0, most: 0, started: 0 };
    const options = { ...QUICK, queueConcurrentMax: 2, queueRateLimit: { max: 5, windowMs: HOUR_MS } };
    const handle = async (): Promise<void> => {
      counted.started++;
      counted.most = Math.max(counted.most, ++counted.running);
      await sleep(subject.env, 10);
      counted.running--;
    };
    for (const _ of [1, 2]) queue.work(handle, options);
    await until('the limit', async () => {
      const { completed, waiting } = await queue.counts();
      return completed === 5 && waiting === 3;
    });
    expectThat(counted.most <= 2 && counted.started === 5, `${counted.started} jobs started, ${counted.most} at once`);
  }),

  queueCase('hooks see each outcome, and retention deletes jobs as they finish', async ({ queue }) => {
    await queue.addMany([{ data: 'good' }, { data: 'bad', attemptsMax: 2 }, { data: 'bad', attemptsMax: 2 }]);
    const calls: string[] = [];
    const worker = queue.work(({ data }) => (data === 'bad' ? Promise.reject(new RangeError('no')) : 42), {
      ...{ ...QUICK, keepMs: 0, keepDeadMax: 1 },
      onCompleted: ({ data }, result) => calls.push(`${data} ${result}`),
      onDeadLetter: ({ data, attempt }, error) => calls.push(`${data} ${attempt} ${error}`),
    });
    await worker.stopWhenEmpty({ includeDelayed: true });
    expectEqual(calls.sort(), ['bad 2 RangeError: no', 'bad 2 RangeError: no', 'good 42'], 'the calls of the hooks');
    const { completed, dead } = await queue.counts();
    expectEqual({ completed, dead }, { completed: 0, dead: 1 }, 'what is kept');
  }),

  queueCase('the log and the error of each attempt are kept', async ({ queue }) => {
    const id = await queue.add('x', { attemptsMax: 2 });
    const failInHandler = ({ attempt, log }: { attempt: number; log(line: string): void }): never => {
      log(`try ${attempt} é\0`);
      throw Object.assign(new TypeError(`bug ${attempt}`, { cause: new Error('root') }), { code: 'E_BUG' });
    };
    await queue.work(failInHandler, QUICK).stopWhenEmpty({ includeDelayed: true });
    const { error, errorDetails, errors, log } = (await queue.get(id))!;
    expectEqual(
      log.map(({ message }) => message),
      ['try 1 é\0', 'try 2 é\0'],
      'the log',
    );
    expectEqual(
      errors.map(({ attempt, name, message }) => `${attempt} ${name} ${message}`),
      ['1 TypeError bug 1', '2 TypeError bug 2'],
      'the errors',
    );
    expectEqual(
      [errorDetails?.code, errorDetails?.cause?.message, error?.startsWith('bug 2')],
      ['E_BUG', 'root', true],
      'the last error',
    );
    expectThat(errorDetails?.stack?.includes('failInHandler') === true, 'the stack does not name the handler');
  }),
];
