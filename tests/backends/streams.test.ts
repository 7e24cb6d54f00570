/** The failures of streams that need a real server. The others are in `features/stream` and the conformance suite. */
import type { Stream } from '@quorate/engines';
import { postgres } from '@quorate/engines/postgres';
import { redis } from '@quorate/engines/redis';
import { Redis } from 'ioredis';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { PostgresServer, postgresPrograms } from '../servers/postgres-server.fixture.ts';
import { RedisServer, redisPrograms } from '../servers/redis-server.fixture.ts';

const programs = postgresPrograms();
const [redisProgram] = redisPrograms();
const WAIT = { timeout: 30_000, interval: 20 };
const QUICK = { pollMs: 50 };

const entries = (...bodies: string[]) => bodies.map((body) => ({ key: 'ann', body }));

async function bodiesOf(stream: Pick<Stream<unknown>, 'read'>): Promise<unknown[]> {
  const bodies: unknown[] = [];
  for await (const { body } of stream.read()) bodies.push(body);
  return bodies;
}

/**
 * Format 1: one partition, whose first event is trimmed. The group `mail` has handled the second, and failed the third.
 */
const SAMPLE = {
  header:
    '{"format":1,"keepMs":3155760000000,"trimmed":1,"floors":[1],"groups":[{"name":"mail","epoch":"e1","start":[0]}]}',
  cursor: '{"epoch":"e1","offset":2,"failures":20,"isStopped":true,"error":{"message":"no mail","atMs":1798761600000}}',
  ids: ['2'.repeat(24), '3'.repeat(24)],
  timeMs: 1_798_761_600_000,
};

async function expectSample(stream: Pick<Stream<unknown>, 'status' | 'read'>): Promise<void> {
  const groups = [{ name: 'mail', position: 2, lag: 1, stopped: 1, error: 'no mail' }];
  expect(await stream.status()).toMatchObject({ partitions: 1, events: 2, position: 3, groups });
  expect(await bodiesOf(stream)).toEqual([2, 3]);
}

describe.skipIf(programs === undefined)('streams on PostgreSQL', () => {
  let server: PostgresServer;
  let pool: pg.Pool;
  beforeAll(async () => {
    server = await PostgresServer.start(programs!);
    pool = new pg.Pool({ host: server.host, port: server.port, user: 'postgres', max: 12 }).on('error', () => {});
    await postgres(pool).prepare();
  });
  afterAll(async () => {
    await pool?.end();
    await server?.stop();
  });

  function open(name: string) {
    const shared = postgres(pool, { onWarning() {} });
    onTestFinished(() => shared.close({ timeoutMs: 0 }));
    return shared.stream<string>(name);
  }

  async function begin(): Promise<pg.PoolClient> {
    const tx = await pool.connect();
    onTestFinished(() => tx.release(true));
    await tx.query('begin');
    return tx;
  }

  test('a rebuild that crosses open transactions receives each of their events once', async () => {
    const [stream, seen] = [open('rebuild'), [] as string[]];
    const [first, second] = [await begin(), await begin()];
    await stream.append(entries('first'), { tx: first });
    await stream.append(entries('second'), { tx: second });
    await stream.append(entries('early'));
    await stream.seek('view', 'earliest');
    stream.consume('view', ({ body }) => seen.push(body), QUICK);
    for (const [index, tx] of [second, first].entries()) {
      await expect.poll(() => seen.length, WAIT).toBe(index + 1);
      await tx.query('commit');
    }
    await expect.poll(() => seen, WAIT).toEqual(['early', 'second', 'first']);
  });

  test('small and large bodies are read in order, in a page that ends at the size limit', async () => {
    const bodies = [1, 5000, 1, 400_000, 1, 400_000, 1, 400_000, 1].map((size, at) => `${at}`.repeat(size));
    const filler = Array.from({ length: 300 }, (_, at) => `${at}`);
    const [stream, batches] = [open('sizes'), [] as string[][]];
    await stream.append(entries(...bodies, ...filler));
    const options = { from: 'earliest', sizeMax: 1000 } as const;
    await stream
      .consumeBatches('mail', (events) => batches.push(events.map(({ body }) => body)), options)
      .stopWhenCaughtUp();
    expect(batches).toEqual([bodies.slice(0, 7), [...bodies.slice(7), ...filler]]);
  });

  test('every role may call the functions, although the default privileges revoke that', async () => {
    await pool.query('alter default privileges revoke execute on functions from public');
    onTestFinished(
      async () => void (await pool.query('alter default privileges grant execute on functions to public')),
    );
    await pool.query('create schema hardened');
    await using shared = postgres(pool, { schema: 'hardened' });
    await shared.prepare();
    const { rows } = await pool.query(`select distinct has_function_privilege('public', oid, 'execute') as is_allowed
      from pg_proc where pronamespace = 'hardened'::regnamespace and proname like 'quorate_stream%'`);
    expect(rows).toEqual([{ is_allowed: true }]);
  });

  test('a deleted stream leaves no rows', async () => {
    await using shared = postgres(pool);
    const stream = shared.stream('deleted', { versioned: true });
    await stream.append(Array.from({ length: 2100 }, (_, body) => ({ id: `${body}`, key: `k${body % 50}`, body })));
    await stream.delete();
    for (const table of ['event', 'pending', 'place', 'key', 'version', 'id', 'record'])
      expect([
        table,
        (await pool.query(`select from quorate_stream_${table} where stream = 'deleted'`)).rowCount,
      ]).toEqual([table, 0]);
  });

  test('a deletion that waits for a transaction leaves no key without its first events', async () => {
    await using shared = postgres(pool);
    const stream = shared.stream('erased', { versioned: true });
    await stream.append(entries('first'));
    const tx = await begin();
    await stream.append(entries('second'), { tx });
    const deleted = stream.delete();
    await expect.poll(async () => (await pool.query('select from pg_locks where not granted')).rowCount, WAIT).toBe(1);
    await tx.query('commit');
    await deleted;
    expect(await bodiesOf(stream)).toEqual([]);
    await stream.append(entries('again'), { expectedVersion: 0 });
  });

  test('an announced event is not numbered before one whose notification was lost, or in another schema', async () => {
    await pool.query('create schema twin');
    const subscriber = await pool.connect();
    onTestFinished(() => subscriber.release(true));
    await using own = postgres(pool, { subscriber });
    await using twin = postgres(pool, { subscriber, schema: 'twin' });
    await twin.prepare();
    const store = own.backend.streams!;
    const append = (to: typeof store, hash: number) => {
      const events = [{ id: `${hash}`, key: `${hash}`, hash, headers: '', body: '1' }];
      return to.append('announced', { id: '0'.repeat(24), mayRepeat: false, partitions: 2, events });
    };
    for (const { backend } of [own, twin]) await backend.streams!.create('announced', 2);
    const stop = new AbortController();
    onTestFinished(() => stop.abort());
    const announced: unknown[] = [];
    let wakeups = 0;
    void Array.fromAsync(store.wakeups('announced', stop.signal), (news) => (news ? announced.push(news) : wakeups++));
    // The schemas share the subscriber's channel, so this makes the notifications of both arrive.
    await twin.backend.streams!.wakeups('announced', stop.signal)[Symbol.asyncIterator]().next();
    await expect.poll(() => wakeups, WAIT).toBeGreaterThan(0);
    const headAfter = async (numbering: unknown): Promise<number> => {
      const exchange = { numbering: numbering as never, headerVersion: 0, writes: [], wakes: false, selections: [] };
      return (await store.exchange!('announced', exchange)).state.head;
    };

    // Both schemas give their events the same sequence number, but in different partitions.
    await pool.query("select setval('quorate_stream_event_seq_seq', 1000000)");
    const late = await begin();
    await late.query(`select quorate_stream_insert('announced', 'late', null, '{a}', '{0}', '', '1')`);
    await pool.query("select setval('twin.quorate_stream_event_seq_seq', 1000001)");
    await append(twin.backend.streams!, 0);
    await expect.poll(() => announced.length, WAIT).toBe(1);
    await append(store, 1);
    await expect.poll(() => announced.length, WAIT).toBe(2);
    expect(await headAfter(announced[0])).toBe(0);

    await late.query('commit');
    expect(await headAfter(announced[1])).toBe(0);
    await store.sequence!('announced');
    expect((await store.read('announced', [{ after: 0, limit: 9 }], 0)).map(({ id }) => id)).toEqual(['late', '1']);
  });

  test('a gap in the sequence, as after maintenance, does not stop a consumer', async () => {
    const [stream, positions] = [open('gap'), [] as number[]];
    stream.consume('mail', ({ position }) => positions.push(position), QUICK);
    await stream.append(entries('before'));
    await pool.query("select setval('quorate_stream_event_seq_seq', 5e9::bigint)");
    await stream.append(entries('after'));
    await expect.poll(() => positions, WAIT).toEqual([1, 2]);
  });

  test('under a long transaction elsewhere, consumers continue, and write nothing while idle', async () => {
    const stream = open('long');
    await (await begin()).query('create table unrelated as select 1');
    stream.consume('mail', () => {}, { pollMs: 10, ttlMs: 1000 });
    await stream.append(entries('one'));
    await expect.poll(() => stream.groups(), WAIT).toMatchObject([{ lag: 0, position: 1 }]);
    const rows = `select xmin::text from quorate_stream where name = 'long'
      union all select xmin::text from quorate_stream_record where stream = 'long' order by 1`;
    const before = (await pool.query(rows)).rows;
    await pool.query('select pg_sleep(0.5)');
    expect((await pool.query(rows)).rows).toEqual(before);
  });

  test('a batch is retried if its handler rolls back complete() and returns', async () => {
    const [stream, tx] = [open('rolled back'), await begin()];
    await stream.append(entries('invoice'));
    const seen: string[] = [];
    stream.consumeBatches(
      'view',
      async (events, batch) => {
        if (seen.push(...events.map(({ body }) => body)) > 1) return;
        await batch.complete(tx);
        await tx.query('rollback');
      },
      { ...QUICK, retryDelayMs: () => 1 },
    );
    await expect.poll(() => stream.groups(), WAIT).toMatchObject([{ lag: 0 }]);
    expect(seen).toEqual(['invoice', 'invoice']);
  });

  test('the cursors that a consumer loads for each batch do not grow with the partitions', async () => {
    await using shared = postgres(pool, { onWarning() {} });
    const stream = shared.stream<number>('wide', { partitions: 128 });
    const events = Array.from({ length: 1000 }, (_, body) => ({ key: `${body}`, body }));
    await stream.append(events);
    // This gives each partition a cursor.
    await stream.consumeBatches('view', () => {}, { concurrentMax: 64 }).stopWhenCaughtUp();
    await stream.append(events);
    const store = shared.backend.streams!;
    const [loads, exchanges] = [vi.spyOn(store, 'load'), vi.spyOn(store as Required<typeof store>, 'exchange')];
    let batches = 0;
    await stream.consumeBatches('view', () => void batches++).stopWhenCaughtUp();
    const states = [
      ...(await Promise.all(loads.mock.results.map(({ value }) => value))),
      ...(await Promise.all(exchanges.mock.results.map(async ({ value }) => (await value).state))),
    ];
    const cursors = states.reduce((sum, { records }) => sum + records.length, 0);
    expect(cursors / batches).toBeLessThan(32);
  });

  test('a consumer that is paused after it has written its cursor delays only that partition', async () => {
    const [stream, seen] = [open('paused'), [] as string[]];
    await stream.append(entries('held'));
    const tx = await begin();
    await new Promise<void>((completed) => {
      const consumer = open('paused').consumeBatches(
        'view',
        async (_events, batch) => {
          await batch.complete(tx);
          void consumer.stop().then(completed);
          throw new Error('never commits');
        },
        { ttlMs: 300 },
      );
    });
    await stream.append([{ key: 'bob', body: 'other' }]);
    stream.consumeBatches('view', (events) => seen.push(...events.map(({ body }) => body)), QUICK);
    await expect.poll(() => seen, WAIT).toEqual(['other']);
    await tx.query('rollback');
    await expect.poll(() => seen, WAIT).toEqual(['other', 'held']);
  });
});

describe.skipIf(redisProgram === undefined)('streams on Redis', () => {
  let server: RedisServer;
  let client: Redis;
  beforeAll(async () => {
    server = await RedisServer.start(redisProgram!);
    client = new Redis({ host: server.host, port: server.port });
  });
  afterAll(async () => {
    client?.disconnect();
    await server?.stop();
  });

  test('a full server refuses new events whole, and lets consumers and trimming go on', async () => {
    await using shared = redis(client, { onWarning() {} });
    const stream = shared.stream<string>('full');
    await stream.append(entries('one', 'two'));
    await client.config('SET', 'maxmemory', '1');
    onTestFinished(async () => void (await client.config('SET', 'maxmemory', '0')));
    await expect(stream.append(entries('three', 'four'))).rejects.toMatchObject({ outcome: 'not-applied' });
    stream.consume('mail', () => {}, QUICK);
    await expect.poll(() => stream.groups(), WAIT).toMatchObject([{ position: 2, lag: 0 }]);
    await stream.delete();
    expect(await client.keys('{quorate/stream/full}:*')).toEqual(['{quorate/stream/full}:records']);
  });

  test('the server fetches each large body once for a reader', async () => {
    await using shared = redis(client, { onWarning() {} });
    const stream = shared.stream<string>('large');
    const bodies = [...'abcdefgh'].map((letter) => letter.repeat(600_000));
    for (const body of bodies) await stream.append(entries(body));
    const fetches = async () => Number(/^cmdstat_hget:calls=(\d+)/m.exec(await client.info('commandstats'))?.[1] ?? 0);
    const before = await fetches();
    expect(await bodiesOf(stream)).toEqual(bodies);
    expect((await fetches()) - before).toBe(bodies.length);
  });

  test('a repeated append is ignored after those of other producers, and trimming forgets them all', async () => {
    await using shared = redis(client);
    const store = shared.backend.streams!;
    const events = [{ id: 'event', key: 'ann', hash: 0, headers: '', body: '1' }];
    const append = (producer: string, number: number, mayRepeat = true) =>
      store.append('turns', { id: `${producer.repeat(23)}${number}`, mayRepeat, partitions: 1, events });
    for (const number of [1, 1, 2]) for (const producer of ['a', 'a', 'b']) await append(producer, number);
    for (const number of [1, 1]) await append('c', number, false);
    for (const producer of ['a', 'b']) await append(producer, 2);
    await append('a', 3);
    expect((await store.load('turns', [])).head).toBe(7);
    await store.trim('turns', 7, 0);
    await append('d', 1);
    expect(await client.keys('{quorate/stream/turns}:producer:*')).toEqual([]);
  });

  test('a sample of format 1 is read, and a later format is refused', async () => {
    const { header, cursor, ids, timeMs } = SAMPLE;
    const key = (suffix: string): string => `{quorate/stream/sample}:${suffix}`;
    await client.hset(key('tail'), { head: 3, time: timeMs, offsets: '[3]' });
    await client.hset(key('records'), { '0 header': `7 ${header}`, '0 cursors/mail': `8 ${cursor}` });
    for (const [at, id] of ids.entries()) {
      await client.hset(key('events'), `0 ${at + 2}`, `${at + 2} ${timeMs} ${id} ann\0\0${at + 2}`);
      await client.hset(key('order'), at + 2, `0 ${at + 2}`);
    }
    await using shared = redis(client);
    await expectSample(shared.stream('sample'));
    const offsets = await client.hget(key('tail'), 'offsets');
    await client.hset(key('tail'), 'offsets', 'v4[4]');
    await expect(shared.stream('sample').append([{ key: 'ann', body: 5 }])).rejects.toThrow('newer release');
    await client.hset(key('tail'), 'offsets', offsets!);
    await client.hset(key('records'), '0 header', '9 {"format":3}');
    await expect(shared.stream('sample').status()).rejects.toMatchObject({ code: 'unsupported' });
  });
});
