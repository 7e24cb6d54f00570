import { type RedisClient, type RedisSubscriber, redis } from '@quorate/engines/redis';
import { Redis } from 'ioredis';
import { defineActor, inspectActors, startActors } from 'quorate/actors';
import { afterEach, expect, test } from 'vitest';
import { RedisServer } from '../../servers/redis-server.fixture.ts';
import {
  expectCounts,
  expectEarlierDeadLetters,
  expectSampleRuns,
  expectWakeUps,
  HOUR_MS,
  idOf,
  KEEP,
  type Open,
  testQueueStore,
} from '../suites/queue-store.fixture.ts';

interface Connected {
  readonly client: RedisClient;
  close(): void;
}

/** Stands in for `onTestFinished`, which picks the wrong test while the suites of two servers run concurrently. */
function cleanUpAfterEach(): (cleanUp: () => Promise<void>) => void {
  const pending: (() => Promise<void>)[] = [];
  afterEach(async () => {
    for (const cleanUp of pending.splice(0)) await cleanUp();
  });
  return (cleanUp) => void pending.push(cleanUp);
}

/** Tests that apply to every client, on a single server or a cluster. */
export function testQueuesWith(prefix: string, connect: () => Promise<Connected>): void {
  const onFinished = cleanUpAfterEach();
  const open: Open = async () => {
    const [main, other] = [await connect(), await connect()];
    const shared = redis(main.client, {
      prefix,
      subscriber: other.client as unknown as RedisSubscriber,
      onWarning() {},
    });
    onFinished(async () => {
      await shared.close({ timeoutMs: 0 });
      main.close();
      other.close();
    });
    return shared;
  };
  testQueueStore(open);
  test('an idle queue worker is woken by a message', () => expectWakeUps(open));
}

/** Tests of the stored format and of a server that is short of memory. */
export function testQueueStorage(program: string): void {
  const onFinished = cleanUpAfterEach();
  async function start(): Promise<{ client: Redis; open: Open }> {
    const server = await RedisServer.start(program);
    const client = new Redis(server.port, server.host);
    const shared = redis(client, { onWarning() {} });
    onFinished(async () => {
      await shared.close({ timeoutMs: 0 });
      client.disconnect();
      await server.stop();
    });
    return { client, open: async () => shared };
  }
  const key = (suffix: string): string => `{quorate/queue/sample}:${suffix}`;

  test('one request deletes only some of the finished jobs if their journals are long', async () => {
    const shared = await (await start()).open();
    const [store, name, claimId] = [shared.backend.queues!, 'long', idOf(1)];
    await shared.queue(name).addMany(Array.from({ length: 30 }, (_, data) => ({ data })));
    const claim = { claimId, isRepeat: false, limit: 30, ttlMs: HOUR_MS, acceptsSuspect: true };
    const { jobs } = await store.exchange(name, [], claim);
    for (const { id } of jobs) {
      const records = Array.from({ length: 400 }, (_, position) => ({ id, claimId, position, record: '1' }));
      await store.append(name, records, HOUR_MS);
    }
    await store.exchange(
      name,
      jobs.map(({ id }) => ({ id, claimId, kind: 'complete', result: undefined }) as const),
    );
    const completed = async (): Promise<number> => (await shared.queue(name).counts()).completed;
    expect(await completed()).toBe(30);
    await store.purge(name, 'completed', 1000);
    expect(await completed()).toBeGreaterThan(10);
    await shared.queue(name).purge('completed');
    expect(await completed()).toBe(0);
  });

  test('the dead letters of an earlier release are listed by key', async () => {
    const { client, open } = await start();
    await expectEarlierDeadLetters(open, 'sample', async () => {
      expect(await client.del(key('lines'))).toBe(1);
      await client.hset(key('meta'), { listed: 1 });
    });
  });

  test('a sample of format 1 of a queue runs, and a later format is refused', async () => {
    const { client, open } = await start();
    const [a, b, c] = ['a', 'b', 'c'].map((digit) => digit.repeat(24));
    const common = '"added":1577836800000,"size":1';
    await client.hset(key('meta'), { format: 1, position: 4 });
    await client.hset(key('data'), { [a!]: 1, [b!]: 2, [c!]: 3 });
    await client.hset(key('jobs'), {
      [a!]: `{"ref":"000000000001${a}","stage":"ready","due":1577836800000,"key":"k","limit":1,"turn":"slot",${common}}`,
      [b!]: `{"ref":"000000000002${b}","stage":"blocked","due":1577836800000,"key":"k","limit":1,"turn":"line",${common}}`,
      [c!]: `{"ref":"000000000003${c}","stage":"delayed","due":32472144000000,${common}}`,
    });
    await client.hset(key('slots'), { k: 1 });
    await client.zadd(key('ready'), 4, `000000000001${a}`);
    await client.zadd(key('blocked'), 0, `000000000002${b}`);
    await client.zadd(key('lines'), 0, `1:k000000000002${b}1`);
    await client.zadd(key('delayed'), 32_472_144_000_000, `000000000003${c}`);
    expect((await (await open()).backend.queues!.listKey('sample', 'k', 10)).ids).toEqual([a, b]);
    await expectSampleRuns(open);
    expect(await client.hget(key('meta'), 'format')).toBe('3');
    await client.hset(key('meta'), { format: 4 });
    await expect((await open()).queue('sample').add(4)).rejects.toThrow('written by a newer release');
  });

  const claim = { claimId: idOf(99), isRepeat: false, limit: 2, ttlMs: HOUR_MS, acceptsSuspect: true };

  test.each(['add', 'claim', 'maintain'])(
    'a job that was running in format 1 runs again, after a %s',
    async (first) => {
      const { client, open } = await start();
      const ref = `000000000001${idOf(1)}`;
      const job = { ref, stage: 'running', added: 1, started: 2, due: 3, size: 1, attempt: 1, claim: claim.claimId };
      await client.hset(key('meta'), { format: 1, position: 1 });
      await client.hset(key('data'), { [idOf(1)]: 1 });
      await client.hset(key('jobs'), { [idOf(1)]: JSON.stringify(job) });
      await client.zadd(key('running'), job.due, ref);
      await client.zadd(key('claims'), 0, job.claim + ref);
      const store = (await open()).backend.queues!;
      if (first === 'add') await (await open()).queue('sample').add(2);
      if (first === 'claim')
        expect((await store.exchange('sample', [], { ...claim, isRepeat: true })).jobs).toEqual([]);
      await store.maintain('sample', KEEP);
      const { jobs } = await store.exchange('sample', [], claim);
      expect(jobs[0]).toMatchObject({ id: idOf(1), data: '1', attempt: 2, crashes: 1 });
    },
  );

  test('a sample of format 2 of a running job is read, and returned to a repeated claim', async () => {
    const { client, open } = await start();
    const ref = `000000000001${idOf(1)}`;
    const record = Buffer.concat([
      Buffer.from(`running\0${ref}\0${claim.claimId}\0`),
      Buffer.from('0000000000408f40000000000070a7400000000000409f400100000002000000', 'hex'),
      // It has no key.
      Buffer.alloc(10),
      Buffer.from('\x81\xa8priority\x05', 'latin1'),
    ]);
    await client.hset(key('meta'), { format: 2, position: 1, listed: 1 });
    await client.hset(key('data'), { [idOf(1)]: 1 });
    await client.hset(key('jobs'), idOf(1), record);
    await client.hset(key('claims'), { [claim.claimId]: 1, [`${claim.claimId}/ids`]: idOf(1) });
    await client.zadd(key('running'), 3000, ref);
    const store = (await open()).backend.queues!;
    expect(await store.get('sample', [idOf(1)])).toMatchObject([
      { state: 'running', priority: 5, attempt: 2, addedAtMs: 1000, startedAtMs: 2000 },
    ]);
    expect((await store.exchange('sample', [], { ...claim, isRepeat: true })).jobs).toMatchObject([{ id: idOf(1) }]);
  });

  test('a claim whose request arrives twice knows all its jobs, and leaves nothing behind', async () => {
    const { client, open } = await start();
    const shared = await open();
    const store = shared.backend.queues!;
    const ids = await shared.queue('sample').addMany([1, 2, 3].map((data) => ({ data })));
    const { claimId } = claim;
    const repeat = async (): Promise<string[]> =>
      (await store.exchange('sample', [], { ...claim, isRepeat: true })).jobs.map(({ id }) => id);
    expect(await repeat()).toEqual(ids.slice(0, 2));
    await store.exchange('sample', [{ id: ids[0]!, claimId, kind: 'release', delayMs: 0 }]);
    expect(await repeat()).toEqual([ids[1]]);
    await store.exchange('sample', [], claim);
    expect(await repeat()).toEqual(ids);
    await store.exchange('sample', [{ id: ids[1]!, claimId, kind: 'complete', result: undefined }]);
    expect(await repeat()).toEqual([ids[0], ids[2]]);
    await store.extend(
      'sample',
      [ids[0]!, ids[2]!].map((id) => ({ id, claimId })),
      0,
    );
    await store.maintain('sample', KEEP);
    expect(await client.exists(key('claims'), key('running'))).toBe(0);
  });

  test('a settlement deletes a discarded job under its own claim, unless it has a result, key or chosen id', async () => {
    const { client, open } = await start();
    const shared = await open();
    const [queue, store] = [shared.queue('sample'), shared.backend.queues!];
    await queue.addMany([
      { data: 0 },
      { data: 1 },
      { data: 2 },
      { data: 3 },
      { data: 4, key: 'k' },
      { data: 5, id: 'x' },
    ]);
    await queue.add(6);
    const { jobs } = await store.exchange('sample', [], { ...claim, limit: 10 });
    const idOfJob = (number: number): string => jobs.find(({ data }) => data === String(number))!.id;
    const discarded = (number: number, fields: object = {}) =>
      ({
        id: idOfJob(number),
        claimId: claim.claimId,
        kind: 'complete',
        result: undefined,
        isDiscarded: true,
        ...fields,
      }) as const;
    const settle = async (...settlements: ReturnType<typeof discarded>[]) => {
      const { rejected, hasKeptNone = false } = await store.exchange('sample', settlements);
      return {
        rejected,
        hasKeptNone,
        stored: await client.hlen(key('jobs')),
        payloads: await client.hlen(key('data')),
      };
    };
    expect(
      await settle(discarded(0), discarded(1, { claimId: idOf(98) }), discarded(2, { isDiscarded: false })),
    ).toEqual({
      rejected: [idOfJob(1)],
      hasKeptNone: false,
      stored: 6,
      payloads: 6,
    });
    expect(await settle(discarded(1))).toEqual({ rejected: [], hasKeptNone: true, stored: 5, payloads: 5 });
    expect(await settle(discarded(1))).toMatchObject({ rejected: [idOfJob(1)], hasKeptNone: false });
    expect(await settle(discarded(3, { result: '1' }), discarded(4), discarded(5))).toMatchObject({
      hasKeptNone: false,
      stored: 5,
    });
    // The last job leaves the queue's other keys to `maintain`.
    expect(await settle(discarded(6))).toEqual({ rejected: [], hasKeptNone: false, stored: 4, payloads: 4 });
    expect(await queue.counts()).toMatchObject({ running: 0, completed: 4 });
    expect(await client.exists(key('claims'))).toBe(0);
  });

  test('a completion that is not discarded does not take the fields of the one before it', async () => {
    const shared = await (await start()).open();
    const store = shared.backend.queues!;
    await shared.queue('sample').addMany([{ data: 0 }, { data: 1 }]);
    const { jobs } = await store.exchange('sample', [], claim);
    const completion = { claimId: claim.claimId, kind: 'complete', result: undefined } as const;
    await store.exchange(
      'sample',
      jobs.map(({ id }, at) => ({ ...completion, id, isDiscarded: at === 0 })),
    );
    expect(
      await store.get(
        'sample',
        jobs.map(({ id }) => id),
      ),
    ).toMatchObject([{ data: '1', state: 'completed' }]);
  });

  test('long and short values in one request keep their places', async () => {
    const shared = redis((await start()).client, { onWarning() {} });
    const values = [1, 'é"🎈'.repeat(400), { attachment: 1 }, { attachment: 'x'.repeat(600) }, 4];
    const queue = shared.queue<unknown, unknown>('sample');
    const ids = await queue.addMany(values.map((data) => ({ data })));
    await queue.work(({ data }) => [data]).stopWhenEmpty();
    const expected = values.map((data) => ({ data, result: [data] }));
    expect(await Promise.all(ids.map((id) => queue.get(id)))).toMatchObject(expected);
    expect((await queue.list('completed')).jobs.toReversed()).toMatchObject(expected);
    await shared.close();
  });

  test('a full server refuses new jobs whole, and lets workers drain and delete the others', async () => {
    const { client, open } = await start();
    const shared = await open();
    const queue = shared.queue<number>('sample');
    await queue.addMany([1, 2].map((data) => ({ data, key: 'k' })));
    await client.config('SET', 'maxmemory', '1');
    await expect(queue.addMany([{ data: 3 }, { data: 4 }])).rejects.toMatchObject({ outcome: 'not-applied' });
    const limit = { max: 100, windowMs: 1000 };
    queue.work(() => {}, { keyRateLimit: limit, queueRateLimit: limit });
    await expectCounts(queue, { waiting: 0, running: 0, completed: 2 });
    expect(await queue.purge('completed')).toBe(2);
    expect([
      await shared.backend.queues!.names(),
      (await client.keys('*')).filter((name) => !/:quota:|:persistence$/.test(name)),
    ]).toEqual([[], []]);
  });

  test('a job whose options have a chosen id, a log and errors is read, and keeps them through a retry', async () => {
    const { client } = await start();
    const id = 'a1bcd15fb387a65b117a3314';
    const history =
      '"log":[{"attempt":1,"at":1577836800000,"message":"started"}],"errors":[{"attempt":1,"at":1577836800000,"error":{"name":"TypeError","message":"bug"}}]';
    const job = {
      ref: `000000000001${id}`,
      stage: 'ready',
      due: 1577836800000,
      added: 1577836800000,
      size: 1,
      attempt: 1,
    };
    await client.hset(key('meta'), { format: 1, position: 1 });
    await client.hset(key('data'), { [id]: 1 });
    await client.hset(key('jobs'), { [id]: JSON.stringify({ ...job, options: `{"id":"order-17",${history}}` }) });
    await client.zadd(key('ready'), 1, job.ref);
    const queue = redis(client).queue('sample');
    await queue.work(({ id, log }) => log(id)).stopWhenEmpty();
    expect(await queue.get('order-17')).toMatchObject({
      state: 'completed',
      errorDetails: { name: 'TypeError' },
      log: [{ message: 'started' }, { attempt: 2, message: 'order-17' }],
    });
  });

  test('on a full server, actors can be read and removed, but not created', async () => {
    const { client } = await start();
    const counter = defineActor('counter', {
      state: () => 0,
      calls: { add: (self) => ++self.state, remove: (self) => self.remove() },
      reads: { value: (self) => self.state },
    });
    const shared = redis(client, { onWarning() {} });
    const actors = await startActors(shared, { counter }, { shards: 2, tls: false });
    try {
      await actors.counter('a').add();
      await client.config('SET', 'maxmemory', '1');
      expect(await actors.counter('a').value()).toBe(1);
      await actors.counter('a').remove();
      expect(await actors.counter('a').value()).toBe(0);
      await expect(actors.counter('b', { timeoutMs: 200 }).add()).rejects.toMatchObject({ code: 'timed-out' });
    } finally {
      await client.config('SET', 'maxmemory', '0');
      await actors.close();
    }
  });

  test('on a full server, a process hands its actors over, and a new one is refused', async () => {
    const { client } = await start();
    const counter = defineActor('counter', { state: () => 0, calls: { add: (self) => ++self.state } });
    const shared = redis(client, { onWarning() {} });
    // With the default number of shards, the directory is no small record.
    const join = () => startActors(shared, { counter }, { tls: false });
    await using first = await join();
    await first.counter('a').add();
    await using second = await join();
    await client.config('SET', 'maxmemory', '1');
    try {
      await expect(join()).rejects.toMatchObject({ code: 'unavailable', reason: 'no-space' });
      await first.close();
      expect((await inspectActors(shared))[0]!.processes).toMatchObject([{ status: 'active', shards: 256 }]);
      expect(await second.counter('a').add()).toBe(2);
      await second.close();
      expect((await inspectActors(shared)).flatMap(({ processes }) => processes)).toEqual([]);
    } finally {
      await client.config('SET', 'maxmemory', '0');
    }
  });

  test('a server that may evict jobs is refused', async () => {
    const { client, open } = await start();
    await client.config('SET', 'maxmemory', '50mb', 'maxmemory-policy', 'allkeys-lru');
    await expect((await open()).queue('sample').add(1)).rejects.toThrow('evicts queued jobs');
  });

  test('a queue keeps working after a part of it has been evicted', async () => {
    const { client, open } = await start();
    const queue = (await open()).queue<number>('sample');
    await queue.add(1);
    await client.del(key('jobs'));
    const withoutData = await queue.add(2);
    await client.del(key('data'));
    const whole = await queue.add(3);
    queue.work(({ data }) => data);
    expect(await queue.result(whole)).toBe(3);
    await expect(queue.result(withoutData)).rejects.toThrow('evicted the payload');
  });
}
