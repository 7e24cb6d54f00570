import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Client, toText } from '@quorate/cluster/client';
import type { Coordinator } from '@quorate/engines';
import { type QuorateOptions, quorate } from '@quorate/engines/quorate';
import { redis } from '@quorate/engines/redis';
import { createNodeEnv } from '@quorate/env/node';
import { WallTime } from '@quorate/patterns/base';
import { Redis } from 'ioredis';
import { startNode, txn } from 'quorate';
import { describe, expect, onTestFinished, test } from 'vitest';
import {
  expectEarlierDeadLetters,
  expectSampleRuns,
  expectWakeUps,
  HOUR_MS,
  idOf,
  KEEP,
  testQueueStore,
  WAIT,
} from '../suites/queue-store.fixture.ts';
import { type Intercept, testBundles } from './bundles.fixture.ts';

const numbers = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, index) => from + index);

/** Lets `intercept` make each read and each write of a client. */
const through =
  (intercept: Intercept) =>
  (client: Client): Client =>
    new Proxy(client, {
      get(_, name) {
        const member = Reflect.get(client, name);
        if (name !== 'txn' && name !== 'range') return typeof member === 'function' ? member.bind(client) : member;
        return (...args: unknown[]) => intercept(name, () => member.apply(client, args), args[0]);
      },
    });

/** Calls `before` with the name of each method that is about to be called, and delays the call by its promise. */
const intercepted = (before: (name: 'txn' | 'range') => unknown) =>
  through(async (name, send) => {
    await before(name);
    return send();
  });

let lastClaim = 0;

/** Claims jobs whose payloads are numbers, and returns those. */
async function claimNumbers(shared: Coordinator, queue: string, limit: number): Promise<number[]> {
  const claim = { claimId: idOf(++lastClaim), isRepeat: false, limit, ttlMs: HOUR_MS, acceptsSuspect: true };
  return (await shared.backend.queues!.exchange(queue, [], claim)).jobs.map(({ data }) => Number(data));
}

export function testQueues(connect: () => Promise<Client>): void {
  async function open(options: QuorateOptions = {}, wrap = (client: Client): Client => client) {
    const client = await connect();
    const shared = quorate(wrap(client), { prefix: 'queues', onWarning() {}, ...options });
    onTestFinished(async () => {
      await shared.close({ timeoutMs: 0 });
      await client.close();
    });
    return shared;
  }

  /** Opens a coordinator with another wall clock. */
  async function openAt(wallMs: () => number, wrap?: (client: Client) => Client) {
    const env = createNodeEnv({ log: { level: 'silent' } });
    onTestFinished(() => env[Symbol.dispose]());
    const clock = { monotonic: () => env.clock.monotonic(), wall: () => WallTime.of(wallMs()) };
    return open({ env: { ...env, clock } }, wrap);
  }

  const openLater = () => openAt(() => Date.now() + HOUR_MS);

  test('a sole producer adds without reading, and stays behind the jobs of another', async () => {
    const requests: string[] = [];
    const wallMs = Date.now();
    const first = await openAt(
      () => wallMs,
      intercepted((name) => requests.push(name)),
    );
    const second = await open();
    const queue = first.queue<number>('sole producer');
    await queue.add(0);
    requests.length = 0;
    for (const number of [1, 2]) await queue.add(number);
    expect(requests).toEqual(['txn', 'txn']);
    await second.queue('sole producer').addMany([{ data: 3 }, { data: 4 }]);
    await second.queue('sole producer').add(5);
    for (const number of numbers(6, 20)) await queue.add(number);
    expect(await claimNumbers(second, 'sole producer', 30)).toEqual(numbers(0, 20));
  });

  test('a sole producer stops exactly at queueBacklogMax', async () => {
    const queue = (await open({ queueBacklogMax: 3 })).queue('sole backlog');
    for (const number of numbers(0, 3)) await queue.add(number);
    await expect(queue.add(3)).rejects.toMatchObject({ reason: 'overloaded', outcome: 'not-applied' });
  });

  /** Adds 200 jobs, and starts a claim of the first 50 that stalls between its reservation and its write. */
  async function stallClaim(name: string, nowMs: number) {
    await (await open()).queue<number>(name).addMany(numbers(0, 200).map((data) => ({ data })));
    let [writes, onStall, resume] = [0, (): void => {}, (): void => {}];
    const stalled = new Promise<void>((resolve) => {
      onStall = resolve;
    });
    const stall = (): Promise<void> =>
      new Promise((resolve) => {
        resume = resolve;
        onStall();
      });
    const wrap = intercepted((method) => method === 'txn' && ++writes === 2 && stall());
    const claimed = claimNumbers(await openAt(() => nowMs, wrap), name, 50);
    await stalled;
    return (): Promise<number[]> => {
      resume();
      return claimed;
    };
  }

  describe('job queues', () => {
    testQueueStore(open);
    testBundles(async (intercept) => (await open({}, intercept && through(intercept))).backend.queues!, connect);

    test('a delayed job that an earlier release has not indexed is found by its key', async () => {
      const queue = (await open()).queue('unindexed');
      await queue.add(1, { key: 'k', keyConcurrentMax: 2, delayMs: HOUR_MS });
      const client = await connect();
      onTestFinished(() => client.close());
      expect(await client.delete({ prefix: 'queues/queue/1/unindexed/idle/' })).toMatchObject({ deleted: 1 });
      expect(await queue.cancelAll({ key: 'k' })).toBe(1);
    });

    test('the dead letters of an earlier release are listed by key', () =>
      expectEarlierDeadLetters(open, 'earlier', async () => {
        await using client = await connect();
        expect(await client.delete({ prefix: 'queues/queue/1/earlier/dead/' })).toMatchObject({ deleted: 3 });
      }));

    test('an idle worker is woken by a watch', () => expectWakeUps(open));

    test('a sample of format 1 runs', async () => {
      await using client = await connect();
      const put = (key: string, value: string) => client.put(`queues/queue/1/sample/${key}`, value);
      const [a, b, c] = ['a', 'b', 'c'].map((digit) => digit.repeat(24));
      const [first, second, third] = [0, 1, 2].map((index) => `00000000000001000${index}`);
      const common = '"added":1577836800000,"size":1,"priority":0,"attempt":0,"crashes":0,"limit":1';
      const inLine = `"stage":"blocked","due":1577836800000,"key":"k","turn":"line",${common}`;
      for (const [id, seq, data] of [[a, first, '1'] as const, [b, second, '2'] as const]) {
        await put(`job/${id}`, `{"id":"${id}","seq":"${seq}","place":"${seq}",${inLine}}`);
        await put(`data/${id}`, data);
        await put(`open/blocked/${seq}${id}`, '');
        await put(`line/k/${seq}${id}`, '1');
        await put(`hint/${seq}${id}`, 'k');
      }
      await put(
        `job/${c}`,
        `{"id":"${c}","seq":"${third}","place":"${third}","stage":"delayed","due":17592186044416,${common}}`,
      );
      await put(`data/${c}`, '3');
      await put(`open/delayed/00100000000000${third}${c}`, '');
      await expectSampleRuns(open);
    });

    test('a sample with copies and a reservation is claimed', async () => {
      await using client = await connect();
      const added = 1_577_836_800_000;
      const put = (key: string, value: string) => txn.put(`queues/queue/1/copied/${key}`, value);
      const then = [1, 2].flatMap((data) => {
        const [id, seq] = [idOf(data), `00000000000001000${data}`];
        const fields = `"stage":"ready","added":${added},"due":${added},"size":1,"priority":0,"attempt":0,"crashes":0`;
        return [
          put(`job/${id}`, `{"id":"${id}","seq":"${seq}","place":"${seq}",${fields},"options":"{}","limit":1}`),
          put(`data/${id}`, `${data}`),
          put(`open/ready/3e8${seq}${id}`, `[${added},0,"${data}","{}"]`),
        ];
      });
      const spans = '[["3e8000000000000010001","3e8000000000000010002"]]';
      await client.txn({ then: [...then, put(`reserved/${idOf(0)}`, `{"until":${added + 500},"spans":${spans}}`)] });
      const shared = await openAt(() => added);
      expect(await claimNumbers(shared, 'copied', 10)).toEqual([2]);
      expect(await claimNumbers(shared, 'copied', 10)).toEqual([1]);
      const [job] = await shared.backend.queues!.get('copied', [idOf(1)]);
      expect(job).toMatchObject({ state: 'running', addedAtMs: added, options: '{}', attempt: 1 });
    });

    test('the requests for claiming and settling small jobs do not grow with their number', async () => {
      const requests = { txn: 0, range: 0 };
      const store = (
        await open(
          {},
          intercepted((name) => requests[name]++),
        )
      ).backend.queues!;
      await (await open()).queue<number>('counted').addMany(numbers(0, 400).map((data) => ({ data })));
      const claim = { claimId: idOf(1), isRepeat: false, limit: 400, ttlMs: HOUR_MS, acceptsSuspect: true };
      const { jobs } = await store.exchange('counted', [], claim);
      const completions = jobs.map(
        ({ id }) => ({ id, claimId: idOf(1), kind: 'complete', result: undefined }) as const,
      );
      const { rejected } = await store.exchange('counted', completions);
      expect({ jobs: jobs.length, rejected, writes: requests.txn }).toEqual({ jobs: 400, rejected: [], writes: 3 });
      expect(requests.range).toBeLessThan(30);
    });

    test('a worker appends to a journal without a read, and still learns of signals and of a lost claim', async () => {
      let reads = 0;
      const shared = await open(
        {},
        intercepted((name) => name === 'range' && reads++),
      );
      const other = (await open()).backend.queues!;
      const id = await shared.queue<number>('journal').add(1);
      await claimNumbers(shared, 'journal', 1);
      const claimId = idOf(lastClaim);
      const append = (position: number) =>
        shared.backend.queues!.append('journal', [{ id, claimId, position, record: '1' }], HOUR_MS);
      reads = 0;
      expect([await append(0), await append(1), reads]).toEqual([[0], [0], 0]);
      await other.post('journal', [{ id, record: '"signal"', isUrgent: false }]);
      expect(await append(2)).toEqual([1]);
      await other.exchange('journal', [{ id, claimId, kind: 'release', delayMs: 0 }]);
      expect([await append(2), await append(3)]).toEqual([[undefined], [undefined]]);
    });

    test('endings name the finished jobs, unless they are many', async () => {
      const shared = await open();
      const store = shared.backend.queues!;
      const ids = await shared.queue<number>('named').addMany(numbers(0, 300).map((data) => ({ data })));
      const stop = new AbortController();
      onTestFinished(() => stop.abort());
      const endings = store.endings!('named', stop.signal)[Symbol.asyncIterator]();
      await endings.next();
      await store.cancel('named', ids.slice(0, 2));
      expect((await endings.next()).value).toEqual(ids.slice(0, 2));
      await store.cancel('named', ids.slice(2));
      expect(await endings.next()).toEqual({ done: false, value: undefined });
    });

    test('a job that was changed in place is claimed in its turn, as it is now', async () => {
      const shared = await open();
      const store = shared.backend.queues!;
      const ids = await shared.queue<number>('changed').addMany(numbers(0, 3).map((data) => ({ data })));
      await store.post('changed', [{ id: ids[1]!, record: '"signal"', isUrgent: false }]);
      expect(await claimNumbers(shared, 'changed', 10)).toEqual([0, 1, 2]);
      await using client = await connect();
      const stored = await client.get(`queues/queue/1/changed/job/${ids[1]}`);
      expect(JSON.parse(toText(stored!.value).replace(/^v3/, ''))).toMatchObject({ stage: 'running', inbox: 1 });
    });

    test('a settlement respects what another process has done to the job since the claim', async () => {
      const [shared, other] = [await open(), await open()];
      const id = await shared.queue<number>('remembered').add(1);
      await claimNumbers(shared, 'remembered', 1);
      await other.backend.queues!.cancel('remembered', [id]);
      await shared.backend.queues!.exchange('remembered', [
        { id, claimId: idOf(lastClaim), kind: 'release', delayMs: 0 },
      ]);
      expect(await other.queue('remembered').get(id)).toMatchObject({ state: 'cancelled' });
    });

    test('concurrent claims get different jobs, and one with a higher priority goes first', async () => {
      const now = Date.now();
      const resume = await stallClaim('reserved', now);
      const other = await openAt(() => now);
      await other.queue<number>('reserved').add(-1, { priority: 1 });
      expect(await claimNumbers(other, 'reserved', 51)).toEqual([-1, ...numbers(50, 100)]);
      expect(await resume()).toEqual(numbers(0, 50));
      await using client = await connect();
      const { kvs } = await client.range({ prefix: 'queues/queue/1/reserved/reserved/' });
      expect(kvs.map(({ key }) => toText(key))).toEqual(['queues/queue/1/reserved/reserved/']);
    });

    test.each([
      ['has expired', 1000],
      ['comes from a clock that is far ahead', -HOUR_MS],
    ])('a reservation is ignored if it %s', async (name, laterMs) => {
      const now = Date.now();
      const resume = await stallClaim(name, now);
      expect(await claimNumbers(await openAt(() => now + laterMs), name, 50)).toEqual(numbers(0, 50));
      expect(await resume()).toEqual(numbers(50, 100));
    });

    test('a worker that finds only reserved jobs claims them, and each job is claimed once', async () => {
      const now = Date.now();
      const resume = await stallClaim('stolen', now);
      const other = await openAt(() => now);
      expect(await claimNumbers(other, 'stolen', 1000)).toEqual(numbers(50, 200));
      expect(await claimNumbers(other, 'stolen', 10)).toEqual(numbers(0, 10));
      expect(await resume()).toEqual(numbers(10, 50));
    });

    test('they run on an embedded node, whose Redis gateway redis() refuses', async () => {
      const dataDir = await mkdtemp(join(tmpdir(), 'quorate-'));
      onTestFinished(() => rm(dataDir, { recursive: true }));
      const settings = { name: 'a', dataDir, port: 0, dataPort: 0, redisPort: 0, logLevel: 'error' } as const;
      await using node = await startNode({ ...settings, initialCluster: { a: '127.0.0.1:1' } });
      const queue = (await node.shared({ queueBacklogMax: 10 })).queue<number, number>('doubles');
      queue.work(({ data }) => 2 * data);
      expect(await queue.result(await queue.add(21, { key: 'k' }))).toBe(42);
      const client = new Redis(`redis://${node.addresses.redis}`);
      onTestFinished(() => client.disconnect());
      await expect(redis(client).queue('doubles').add(1)).rejects.toMatchObject({ reason: 'scripts-unsupported' });
    });

    test('the backlog is capped, but the completed jobs are not', async () => {
      const shared = await open({ queueBacklogMax: 3 });
      const queue = shared.queue<number>('capped');
      await queue.addMany([{ data: 1 }, { data: 2 }]);
      const refusal = { code: 'unavailable', reason: 'overloaded', outcome: 'not-applied' };
      await expect(queue.addMany([{ data: 3 }, { data: 4 }])).rejects.toMatchObject(refusal);
      const worker = queue.work(() => {});
      await expect.poll(async () => (await queue.counts()).completed, WAIT).toBe(2);
      await Promise.all((await queue.addMany([{ data: 3 }, { data: 4 }])).map((id) => queue.result(id)));
      await worker.stop();
      await shared.backend.queues!.maintain('capped', KEEP);
      expect((await queue.list('completed')).jobs.map(({ data }) => data)).toEqual([4, 3, 2, 1]);
    });

    // The writes are: the marker, two chunks, the commit, and then the jobs of the first chunk.
    test.each([
      [3, 0],
      [5, 600],
    ])('a large add whose process fails after %i writes ends with %i jobs', async (writes, jobs) => {
      let left = writes;
      const failing = (client: Client): Client =>
        new Proxy(client, {
          get(_, name) {
            if (name === 'txn' && left-- <= 0) return () => Promise.reject(new Error('the process has failed'));
            const member = Reflect.get(client, name);
            return typeof member === 'function' ? member.bind(client) : member;
          },
        });
      const name = `failing ${writes}`;
      const queue = (await open({}, failing)).queue<number>(name);
      // The backend has checked once that the client has this method.
      left = writes;
      // Bundles of jobs that are alike would fit into one request.
      await expect(queue.addMany(numbers(0, 600).map((data) => ({ data, priority: data % 2 })))).rejects.toThrow(
        'has failed',
      );
      const other = await openLater();
      while (await other.backend.queues!.maintain(name, KEEP));
      expect((await other.queue(name).counts()).waiting).toBe(jobs);
      await using client = await connect();
      for (const part of ['batch', 'chunk'])
        expect((await client.range({ prefix: `queues/queue/1/failing%20${writes}/${part}/` })).count).toBe(0);
    });
  });
}
