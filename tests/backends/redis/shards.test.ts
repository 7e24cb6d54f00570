/** Queues and workflows with shards, on one server. `shards.long.test.ts` has the tests on a cluster. */
import { readFileSync } from 'node:fs';
import type { Coordinator, Queue, QueueJobState, QueueListFilter } from '@quorate/engines';
import { redis } from '@quorate/engines/redis';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { RedisServer, redisPrograms } from '../../servers/redis-server.fixture.ts';

const [program] = redisPrograms();
const SHARDS = { shards: 12 };
const numbers = (count: number): number[] => Array.from({ length: count }, (_, number) => number);
const sorted = (values: readonly unknown[]): unknown[] => values.toSorted((a, b) => Number(a) - Number(b));

describe.skipIf(program === undefined)('with shards', () => {
  let server: RedisServer;
  let admin: Redis;
  beforeAll(async () => {
    server = await RedisServer.start(program!);
    admin = new Redis(server.port, server.host);
  });
  beforeEach(async () => void (await admin.flushall()));
  afterAll(async () => {
    admin?.disconnect();
    await server?.stop();
  });

  function open() {
    const client = new Redis(server.port, server.host);
    const subscriber = client.duplicate();
    const shared = redis(client, { subscriber, onWarning() {} });
    onTestFinished(async () => {
      await shared.close({ timeoutMs: 0 });
      client.disconnect();
      subscriber.disconnect();
    });
    return shared;
  }

  async function listAll(queue: Queue<number>, state: QueueJobState, limit: number, filter: QueueListFilter = {}) {
    const pages = [await queue.list(state, { ...filter, limit })];
    while (pages.at(-1)!.next !== undefined)
      pages.push(await queue.list(state, { ...filter, limit, cursor: pages.at(-1)!.next }));
    return pages.map(({ jobs }) => jobs);
  }

  test('jobs run once each, and in order within a key', async () => {
    const queue = open().queue<number, number>('jobs', SHARDS);
    const ids = await queue.addMany(
      numbers(600).map((data) => ({ data, key: data < 400 ? `${data % 20}` : undefined })),
    );
    expect(await admin.keys('*:ready')).toHaveLength(12);
    const ran: number[] = [];
    for (const shared of [open(), open()]) shared.queue<number>('jobs').work(({ data }) => ran.push(data) && -data);
    expect(await Promise.all(ids.slice(1).map((id) => queue.result(id)))).toEqual(
      numbers(600)
        .slice(1)
        .map((data) => -data),
    );
    expect(sorted(ran)).toEqual(numbers(600));
    for (const key of numbers(20)) {
      const own = ran.filter((data) => data < 400 && data % 20 === key);
      expect(own).toEqual(sorted(own));
    }
  });

  test('an idle worker is woken for a new job, and for a delayed one, in any shard', async () => {
    open()
      .queue('jobs')
      .work(({ data }) => data, { pollMs: 60_000 });
    const queue = open().queue('jobs', SHARDS);
    for (const data of numbers(24))
      expect(await queue.result(await queue.add(data, { delayMs: data % 2 === 0 ? 0 : 20 }), { waitMaxMs: 5000 })).toBe(
        data,
      );
  });

  test('the number is fixed at first use, and other processes find it', async () => {
    await open().queue('jobs', SHARDS).add(1);
    await expect(open().queue('jobs', { shards: 4 }).add(2)).rejects.toThrow('has 12 shards, not 4');
    expect(await open().queues()).toMatchObject([{ name: 'jobs', waiting: 1 }]);
    await open().queue('whole').add(1);
    await expect(open().queue('whole', SHARDS).add(2)).rejects.toMatchObject({ code: 'mismatch' });
    expect(await open().queue('whole').counts()).toMatchObject({ waiting: 1 });
  });

  test('a chosen id is added once, whatever the keys of concurrent senders', async () => {
    const queues = numbers(4).map(() => open().queue('jobs', SHARDS));
    const keyOf = (sender: number, id: number) => (sender === id % 5 ? undefined : `${sender} ${id}`);
    await Promise.all(
      queues.flatMap((queue, sender) =>
        numbers(40).map((id) => queue.add(id, { id: `${id}`, key: keyOf(sender, id), whenUsed: 'ignore' })),
      ),
    );
    expect(await queues[0]!.counts()).toMatchObject({ waiting: 40 });
    for (const id of numbers(40)) expect(await queues[1]!.get(`${id}`)).toMatchObject({ data: id });
  });

  test('an id that is used in another shard is refused, before any shard stores a job of the batch', async () => {
    const queue = open().queue('jobs', SHARDS);
    const keyOf = (n: number) => (n % 3 === 0 ? undefined : `key ${n}`);
    const others = numbers(12).map((n) => ({ data: n, id: `other ${n}`, key: keyOf(n) }));
    for (const n of numbers(9)) {
      await queue.add('first', { id: `${n}`, key: keyOf(n) });
      const repeat = { data: 'second', id: `${n}`, key: keyOf(Math.floor(n / 3)) };
      for (const jobs of [[repeat], [...others, repeat]])
        await expect(queue.addMany(jobs)).rejects.toMatchObject({ code: 'mismatch', outcome: 'not-applied' });
    }
    expect(await queue.counts()).toMatchObject({ waiting: 9 });
    await queue.addMany(others.map((job) => ({ ...job, key: 'another' })));
    expect(await queue.counts()).toMatchObject({ waiting: 21 });
  });

  test('the jobs of a debounce run in order, and need no forwarding record', async () => {
    const queue = open().queue('jobs', SHARDS);
    const store = open().backend.queues!;
    const addAll = (data: string) =>
      queue.addMany(numbers(12).map((n) => ({ data, dedupeKey: `${n}`, debounce: true })));
    const claim = async (claimId: string) =>
      (await store.exchange('jobs', [], { claimId, isRepeat: false, limit: 100, ttlMs: 60_000, acceptsSuspect: true }))
        .jobs;
    await addAll('old');
    let claimed = 0;
    for (const digit of '0123456789ab') claimed += (await claim(digit.repeat(24))).length;
    await addAll('new');
    expect([claimed, await claim('f'.repeat(24)), await admin.keys('*:forwards')]).toEqual([12, [], []]);
  });

  test('cancelling or deleting a job frees its id for another key', async () => {
    const queue = open().queue('jobs', SHARDS);
    for (const data of numbers(24)) {
      const key = data % 3 === 0 ? undefined : `key ${data}`;
      await queue.add(data, { id: 'only', key });
      expect(await queue.get('only')).toMatchObject({ data, key, state: 'waiting' });
      expect(await (data % 2 === 0 ? queue.cancel('only') : queue.delete('only'))).toBe(true);
    }
    expect(await queue.counts()).toMatchObject({ waiting: 0, cancelled: 0 });
  });

  test('a dedupe key merges jobs of different keys until one is claimed', async () => {
    const queue = open().queue('jobs', SHARDS);
    for (const round of numbers(4)) {
      const add = (data: number) =>
        queue.add(data, {
          dedupeKey: 'one',
          ...(data === round || data === 7 ? { debounce: true } : { key: `${round} ${data}` }),
        });
      const ids = [];
      for (const data of numbers(8)) ids.push(await add(data));
      expect(new Set(ids).size).toBe(1);
      const ran: unknown[] = [];
      await queue.work(({ data }) => ran.push(data)).stopWhenEmpty();
      expect(ran).toEqual([7]);
    }
  });

  test('a full server accepts a repeat of jobs with ids and keys, and refuses new ones', async () => {
    const queue = open().queue('jobs', SHARDS);
    const jobs = numbers(10).map((data) => ({ data, id: `${data}`, key: `${data}` }));
    const ids = await queue.addMany(jobs);
    await admin.config('SET', 'maxmemory', '1');
    onTestFinished(async () => void (await admin.config('SET', 'maxmemory', '0')));
    expect(await queue.addMany(jobs)).toEqual(ids);
    for (const { id, key } of jobs)
      await expect(queue.add(0, { id: `new ${id}`, key })).rejects.toMatchObject({ reason: 'no-space' });
  });

  test('a job is still found after a failover has lost its forwarding record', async () => {
    const queue = open().queue('jobs', SHARDS);
    await queue.addMany(numbers(10).map((data) => ({ data, id: `${data}`, key: `${data}` })));
    await admin.del(await admin.keys('*:forward*'));
    for (const data of numbers(10)) expect(await queue.get(`${data}`)).toMatchObject({ data });
    await queue.addMany(numbers(10).map((data) => ({ data, id: `${data}`, whenUsed: 'ignore' as const })));
    expect(await queue.counts()).toMatchObject({ waiting: 10 });
  });

  test('maintenance deletes the forwarding records of deleted jobs, and keeps the others', async () => {
    const shared = open();
    const queue = shared.queue('jobs', SHARDS);
    const records = async () =>
      (await Promise.all((await admin.keys('*:forwards')).map((key) => admin.hkeys(key)))).flat().length;
    await queue.addMany(numbers(20).map((data) => ({ data, id: `kept ${data}`, key: `${data}` })));
    const kept = await records();
    await queue.addMany(numbers(20).map((data) => ({ data, id: `gone ${data}`, key: `${data}` })));
    for (const data of numbers(20)) await queue.delete(`gone ${data}`);
    expect(await records()).toBeGreaterThan(kept);
    for (const key of await admin.keys('*:forward-checks'))
      for (const member of await admin.zrangebyscore(key, '-inf', '+inf')) await admin.zadd(key, 0, member);
    const retention = { kind: 'retention', name: 'jobs', keepMs: 1e9, keepDeadMs: 1e9 } as const;
    expect(await shared.backend.due!([retention])).toMatchObject([{ dueInMs: 0 }]);
    await shared.backend.queues!.maintain('jobs', retention);
    expect(await records()).toBe(kept);
    expect((await shared.backend.due!([retention]))[0]!.dueInMs).toBeGreaterThan(0);
  });

  test('deleteAll() leaves only the number of shards', async () => {
    const shared = open();
    const queue = shared.queue('jobs', SHARDS);
    await queue.addMany(numbers(100).map((data) => ({ data, id: `${data}`, key: `${data % 7}` })));
    expect(await queue.deleteAll()).toBe(100);
    expect(await admin.keys('{quorate/*')).toEqual(['{quorate/queue/jobs}:meta']);
    expect(await shared.queues()).toEqual([]);
  });

  test('listings have every job once in full pages, and finished ones latest first', async () => {
    const queue = open().queue<number>('jobs', SHARDS);
    await queue.addMany(numbers(90).map((data) => ({ data })));
    const waiting = await listAll(queue, 'waiting', 30);
    expect(waiting.map((page) => page.length)).toEqual([30, 30, 30]);
    expect(sorted(waiting.flat().map(({ data }) => data))).toEqual(numbers(90));
    await queue.work(() => {}).stopWhenEmpty();
    for (const limit of [1, 7, 90]) {
      const pages = await listAll(queue, 'completed', limit);
      expect(pages).toHaveLength(Math.ceil(90 / limit));
      expect(sorted(pages.flat().map(({ data }) => data))).toEqual(numbers(90));
      const times = pages.flat().map(({ finishedAt }) => finishedAt!.getTime());
      expect(times).toEqual(sorted(times).toReversed());
      const finishedSince = new Date(times[60]!);
      const recent = (await listAll(queue, 'completed', limit, { finishedSince, reverse: true })).flat();
      expect(recent.map(({ finishedAt }) => Number(finishedAt))).toEqual(
        sorted(times.filter((ms) => ms >= times[60]!)),
      );
      expect(new Set(recent.map(({ id }) => id)).size).toBe(recent.length);
    }
    await expect(queue.list('completed', { cursor: 'x' })).rejects.toMatchObject({ code: 'invalid-argument' });
  });

  test('pausing, redriving and purging reach every shard', async () => {
    const queue = open().queue('jobs', SHARDS);
    await queue.pause();
    await queue.addMany(numbers(50).map((data) => ({ data, attemptsMax: 1 })));
    const fail = () => Promise.reject(new Error('down'));
    await queue.work(fail).stopWhenEmpty();
    expect(await queue.counts({ limit: 20 })).toMatchObject({ waiting: 20, dead: 0, isPaused: true });
    await queue.resume();
    await queue.work(fail).stopWhenEmpty();
    expect(await queue.redriveAll()).toBe(50);
    expect(await queue.cancelAll()).toBe(50);
    expect(await queue.purge('cancelled')).toBe(50);
  });

  test('keepMax applies to the whole queue, even if one shard has all jobs', async () => {
    const queue = open().queue('jobs', SHARDS);
    await queue.addMany(numbers(30).map((data) => ({ data, key: 'one' })));
    await queue.work(() => {}, { keepMax: 24 }).stopWhenEmpty();
    expect(await queue.counts()).toMatchObject({ completed: 24 });
  });

  test('keepMax counts cancelled jobs apart from completed ones, which are in other shards', async () => {
    const queue = open().queue('jobs', SHARDS);
    await queue.addMany(numbers(20).map((data) => ({ data })));
    expect(await queue.cancelAll()).toBe(20);
    await queue.addMany(numbers(30).map((data) => ({ data, key: 'one' })));
    await queue.work(() => {}, { keepMax: 24 }).stopWhenEmpty();
    expect(await queue.counts()).toMatchObject({ completed: 24, cancelled: 20 });
  });

  test('a repeated claim returns the jobs of its first attempt', async () => {
    const shared = open();
    await shared.queue('jobs', SHARDS).addMany(numbers(50).map((data) => ({ data })));
    const claim = { claimId: 'a'.repeat(24), limit: 20, ttlMs: 60_000, acceptsSuspect: false };
    const first = await shared.backend.queues!.exchange('jobs', [], { ...claim, isRepeat: false });
    const second = await shared.backend.queues!.exchange('jobs', [], { ...claim, isRepeat: true });
    expect(first.jobs.length).toBeGreaterThan(0);
    expect(second.jobs).toEqual(first.jobs.map((job) => ({ ...job, waitedMs: undefined })));
  });

  test('work() refuses queueConcurrentMax', async () => {
    const queue = open().queue('jobs', SHARDS);
    expect(() => queue.work(() => {}, { queueConcurrentMax: 3 })).toThrow('queueConcurrentMax');
  });

  test('no hash has more than a small part of the payloads', async () => {
    const queue = open().queue('jobs', { shards: 2 });
    await Promise.all(numbers(2000).map((data) => queue.add(data, { id: `${data}` })));
    const lengths = await Promise.all((await admin.keys('*:data*')).map((key) => admin.hlen(key)));
    expect(Math.max(...lengths)).toBeLessThan(50);
  });

  test('a sample of the stored format opens', async () => {
    const commands = JSON.parse(readFileSync(new URL('testdata/sharded-queue.json', import.meta.url), 'utf8'));
    await admin.pipeline(commands).exec();
    const queue = open().queue('sample');
    await queue.add(2, { key: 'ann' });
    await queue.add(3, { id: 'first' });
    const ran: unknown[] = [];
    await queue.work(({ data }) => ran.push(data)).stopWhenEmpty();
    expect(ran).toEqual([1, 2]);
    expect(await queue.get('first')).toMatchObject({ state: 'completed' });
  });

  test('runs with keys get signals, have children, and are found', async () => {
    const declare = (shared: Coordinator) => {
      const doubles = shared.workflow('doubles', (wf, value: number) => wf.step('double', () => 2 * value), SHARDS);
      const sums = shared.workflow(
        'sums',
        async (wf, first: number) => wf.child('double', doubles, first + (await wf.receive<number>('second'))),
        SHARDS,
      );
      return { doubles, sums };
    };
    const { sums } = declare(open());
    await Promise.all(numbers(30).map((n) => sums.start(`${n}`, n, { key: `${n % 10}`, tags: [`odd:${n % 2}`] })));
    for (const workflow of Object.values(declare(open()))) workflow.work();
    const tool = open().admin.workflow('sums');
    await Promise.all(numbers(30).map((n) => tool.signal(`${n}`, 'second', 1)));
    expect(await Promise.all(numbers(30).map((n) => sums.result(`${n}`)))).toEqual(numbers(30).map((n) => 2 * n + 2));
    const first = await tool.find({ tag: 'odd:1', state: 'completed', limit: 10 });
    const second = await tool.find({ tag: 'odd:1', state: 'completed', cursor: first.next });
    expect(sorted([...first.runs, ...second.runs].map(({ id }) => Number(id)))).toEqual(
      numbers(15).map((n) => 2 * n + 1),
    );
  });
});
