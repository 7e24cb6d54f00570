import { setTimeout } from 'node:timers/promises';
import type { QueueStore } from '@quorate/engines';
import { type PostgresBackend, type PostgresClient, postgres } from '@quorate/engines/postgres';
import pg from 'pg';
import postgresJs from 'postgres';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { quorate } from '../../../chaos/quorate-command.ts';
import { PostgresServer, postgresPrograms } from '../../../servers/postgres-server.fixture.ts';
import { expectVersionsApart, HOUR_MS, idOf, KEEP, testQueueStore } from '../../suites/queue-store.fixture.ts';
import { testQueueTransactions } from '../../suites/sql-queues.fixture.ts';
import { testQueueBatches } from './queue-batches.fixture.ts';
import { surviveOnPostgres } from './queue-survival.fixture.ts';

const programs = postgresPrograms();
if (programs === undefined) console.log('skipped: PostgreSQL is not installed (Debian: postgresql)');

const WAIT = { timeout: 40_000, interval: 20 };

describe.skipIf(programs === undefined)('a queue on PostgreSQL', () => {
  let server: PostgresServer;
  let pool: pg.Pool;
  const address = () => ({ host: server.host, port: server.port, user: 'postgres' });
  const connect = (options?: pg.PoolConfig): pg.Pool => new pg.Pool({ ...address(), ...options }).on('error', () => {});
  beforeAll(async () => {
    server = await PostgresServer.start(programs!);
    pool = connect();
    await postgres(pool).prepare();
  });
  afterAll(async () => {
    await pool?.end();
    await server?.stop();
  });

  function open(name: string, on: pg.Pool = pool) {
    const shared = postgres(on, { onWarning() {} });
    onTestFinished(async () => {
      await shared.close({ timeoutMs: 0 });
      if (on !== pool) await on.end();
    });
    return shared.queue<number>(name);
  }

  async function begin(): Promise<pg.PoolClient> {
    const tx = await pool.connect();
    onTestFinished(() => tx.release(true));
    await tx.query('begin');
    return tx;
  }

  async function openShared() {
    const shared = postgres(pool, { onWarning() {} });
    onTestFinished(() => shared.close({ timeoutMs: 0 }));
    return shared;
  }

  testQueueStore(openShared);
  testQueueBatches(connect);
  testQueueTransactions<PostgresClient>({
    open: openShared,
    begin,
    run: (tx, sql) => (tx as pg.PoolClient).query(sql),
    jobTable: 'quorate_queue_job',
  });

  // The conformance suite accepts a retry of this transaction, which only `repeatable read` needs.
  test('at read committed, an id that was used after the transaction began leaves it usable', async () => {
    const queue = open('used meanwhile');
    const tx = await begin();
    await queue.add(0, { id: 'first', tx });
    await queue.add(1, { id: 'used' });
    await expect(queue.add(2, { id: 'used', tx })).rejects.toMatchObject({ code: 'mismatch' });
    await tx.query('commit');
    expect((await queue.counts()).waiting).toBe(2);
  });

  test('a transaction that loses the race for an id can be retried', async () => {
    const queue = open('raced');
    const [winner, loser] = [await begin(), await begin()];
    await queue.add(1, { id: 'raced', tx: winner });
    const lost = queue.add(1, { id: 'raced', tx: loser }).catch((error: unknown) => error);
    const waiting = () => pool.query(`select from pg_locks where locktype = 'transactionid' and not granted`);
    await expect.poll(async () => (await waiting()).rowCount, WAIT).toBeGreaterThan(0);
    await winner.query('commit');
    expect(await lost).toMatchObject({ code: 'unavailable', reason: 'serialization-failure', outcome: 'not-applied' });
    await loser.query('rollback; begin');
    await queue.add(1, { id: 'raced', tx: loser });
    await loser.query('commit');
    expect((await queue.counts()).waiting).toBe(1);
  });

  test('an idle worker finds a job whose notification is lost', async () => {
    const handled: number[] = [];
    open('unannounced', connect()).work(({ data }) => void handled.push(data));
    // Without its registration, the worker is not notified.
    const unregister = () => pool.query(`delete from quorate_queue_listener where queue = 'unannounced'`);
    await expect.poll(async () => (await unregister()).rowCount, WAIT).toBe(1);
    await setTimeout(200);
    await open('unannounced').add(1);
    await expect.poll(() => handled, WAIT).toEqual([1]);
  });

  test('while dead rows make scans slow, claims skip them and still find every job', async () => {
    let usesFloors = false;
    /** Reports every probe as slow. */
    const query = async (request: string | pg.QueryConfig, values?: unknown[]) => {
      usesFloors ||= /due_at >= to_timestamp/.test(typeof request === 'string' ? request : request.text);
      const result = await pool.query(request, values);
      if (result.rows[0]?.ms !== undefined) result.rows[0].ms = '10';
      return result;
    };
    const shared = postgres({ query } as unknown as pg.Client);
    const [queue, store] = [shared.queue<number>('bloated'), shared.backend.queues!];
    const request = { claimId: idOf(1), isRepeat: false, limit: 1000, ttlMs: HOUR_MS, acceptsSuspect: true };
    const claim = async () => (await store.exchange('bloated', [], request)).jobs.map(({ data }) => Number(data));
    const [old] = await queue.addMany(Array.from({ length: 1000 }, (_, data) => ({ data })));
    await expect.poll(() => claim().then(() => usesFloors), WAIT).toBe(true);
    await queue.addMany([-1, 0, 1].map((priority) => ({ data: priority, priority })));
    expect(await claim()).toEqual([1, 0, -1]);
    // A released job goes back to the time at which it was added, which is before the floor.
    await store.exchange('bloated', [{ id: old!, claimId: request.claimId, kind: 'release', delayMs: 0 }]);
    await expect.poll(claim, WAIT).toEqual([0]);
    await queue.add(7, { key: 'k' });
    await store.maintain('bloated', { keepMs: 0, keepDeadMs: 0 });
    expect(await claim()).toEqual([7]);
  });

  test('at repeatable read, adding under the id of a job that was cancelled since the snapshot conflicts', async () => {
    const queue = open('snapshot');
    await queue.addMany(['kept', 'cancelled'].map((id) => ({ id, data: 1 })));
    const tx = await begin();
    await tx.query('set transaction isolation level repeatable read');
    await queue.add(1, { id: 'kept', tx });
    await queue.cancel('cancelled');
    await expect(queue.add(2, { id: 'cancelled', tx })).rejects.toMatchObject({ reason: 'serialization-failure' });
  });

  test('a claim does not read the jobs of other versions', async () => {
    const tx = await begin();
    const store = postgres({ query: tx.query.bind(tx) } as unknown as pg.Client).backend.queues!;
    const rowsRead = async (): Promise<number> => {
      const { rows } = await tx.query(`select sum(pg_stat_get_xact_tuples_returned(oid)) as count from pg_class
        where relname like 'quorate_queue_job%'`);
      return Number(rows[0].count);
    };
    await expectVersionsApart(store, rowsRead);
  });

  /** A queue whose jobs are claimed and completed step by step, without a worker. */
  async function openByHand(name: string) {
    const shared = await openShared();
    const [queue, store] = [shared.queue<string>(name), shared.backend.queues!];
    const held = new Map<string, { id: string; claimId: string }>();
    let claims = 0;
    /** Completes the jobs with these payloads, and returns those of the jobs that the same request has claimed. */
    const exchange = async (finished: string[], limit = 10): Promise<string[]> => {
      const request = { claimId: idOf(++claims), isRepeat: false, limit, ttlMs: HOUR_MS, acceptsSuspect: true };
      const settlements = finished.map((data) => ({
        ...held.get(data)!,
        kind: 'complete' as const,
        result: undefined,
      }));
      const { jobs } = await store.exchange(name, settlements, request);
      for (const { id, data } of jobs) held.set(JSON.parse(data), { id, claimId: request.claimId });
      return jobs.map(({ data }) => JSON.parse(data)).sort();
    };
    return { queue, store, held, exchange, maintain: () => store.maintain(name, KEEP) };
  }

  test('a finished job passes the slot of its ordered key on in the same request', async () => {
    const { queue, exchange, maintain } = await openByHand('passed');
    await queue.addMany(['a1', 'a2', 'a3', 'a4', 'b1', 'b2'].map((data) => ({ data, key: data[0]! })));
    await queue.add('b3', { key: 'b', delayMs: HOUR_MS });
    await queue.add('b4', { key: 'b' });
    await maintain();
    expect(await exchange([])).toEqual(['a1', 'b1']);
    expect(await exchange(['a1', 'b1'], 1), 'the limit holds').toEqual(['a2']);
    expect(await exchange([]), 'the other heir has its slot').toEqual(['b2']);
    await queue.add('older');
    expect(await exchange(['a2', 'b2'], 1), 'keys take turns').toEqual(['older']);
    expect(await exchange([]), 'a delayed heir holds its key back').toEqual(['a3']);
    await queue.pause();
    expect(await exchange(['a3']), 'paused').toEqual([]);
    await queue.resume();
    await maintain();
    expect(await exchange([])).toEqual(['a4']);
  });

  test('a slot that cannot be passed on is assigned later, and only once', async () => {
    const { queue, exchange, maintain } = await openByHand('unpassed');
    const [, locked] = await queue.addMany(['a1', 'a2', 'a3', 'b1'].map((data) => ({ data, key: data[0]! })));
    await maintain();
    await queue.add('b2', { key: 'b', keyConcurrentMax: 2 });
    await maintain();
    await queue.add('b3', { key: 'b' });
    await maintain();
    expect(await exchange([])).toEqual(['a1', 'b1', 'b2']);
    const tx = await begin();
    await tx.query('select from quorate_queue_job where id = $1 for update', [locked]);
    expect(await exchange(['a1', 'b1'])).toEqual([]);
    await tx.query('commit');
    await maintain();
    expect(await exchange(['b2'])).toEqual(['a2']);
    await maintain();
    expect(await exchange([])).toEqual(['b3']);
  });

  test('a discarded job is deleted by its settlement, but only under its own claim', async () => {
    const { queue, store, held, exchange } = await openByHand('discarded');
    await queue.addMany([{ data: 'a' }, { data: 'b' }]);
    await exchange([]);
    const [a, b] = [held.get('a')!, held.get('b')!];
    const outcome = { kind: 'complete', result: '1', isDiscarded: true } as const;
    const discard = (...claims: (typeof a)[]) =>
      store.exchange(
        'discarded',
        claims.map((claim) => ({ ...claim, ...outcome })),
      );
    expect(await discard(a, { ...b, claimId: idOf(99) })).toMatchObject({ rejected: [b.id], hasKeptNone: false });
    expect(await queue.counts()).toMatchObject({ running: 1, completed: 0 });
    expect(await discard(b)).toMatchObject({ rejected: [], hasKeptNone: true });
    expect(await queue.counts()).toMatchObject({ running: 0, completed: 0 });
  });

  test('a sample of stored jobs runs in order', async () => {
    await pool.query(`
      insert into quorate_queue_job (id, queue, state, due_at, priority, key, key_slots, size, data, options) values
        ('126bdca8ab74e5eeac96cbcc', 'sample', 'waiting-key', '2020-01-01 00:00Z', 0, 'k', 1, 1, '1', null),
        ('c85d8bcd9eece242ee133d39', 'sample', 'waiting-key', '2020-01-01 00:00Z', 0, 'k', 1, 1, '2', '{"attemptsMax":3}'),
        ('0521e9b259827e1cadee6c38', 'sample', 'waiting-time', '2999-01-01 00:00Z', 0, null, 1, 1, '3', null);
      insert into quorate_queue_hint (queue, key, due_at) values ('sample', 'k', '2020-01-01 00:00Z')`);
    const queue = open('sample');
    const ran: number[] = [];
    queue.work(({ data }) => void ran.push(data));
    await expect.poll(() => queue.counts(), WAIT).toMatchObject({ completed: 2, delayed: 1 });
    expect(ran).toEqual([1, 2]);
  });

  test('an idle worker is woken by a notification', async () => {
    open('idle', connect()).work(({ data }) => data, { pollMs: 3_600_000 });
    const listeners = async () =>
      (await pool.query("select from quorate_queue_listener where queue = 'idle'")).rowCount;
    await expect.poll(listeners, WAIT).toBe(1);
    const queue = open('idle');
    // The periodic cleanup would find one job every ten seconds.
    const signal = AbortSignal.timeout(25_000);
    for (let data = 0; data < 5; data++) expect(await queue.result(await queue.add(data), { signal })).toBe(data);
  });

  test('an open transaction blocks no key, and its jobs run once it commits', async () => {
    const queue = open('late');
    const tx = await begin();
    const late = await queue.add(1, { tx, key: 'k' });
    queue.work(({ data }) => data, { pollMs: 50 });
    expect(await queue.result(await queue.add(2, { key: 'k' }))).toBe(2);
    await tx.query('commit');
    expect(await queue.result(late)).toBe(1);
    await expect(queue.add(3, { tx })).rejects.toMatchObject({ code: 'invalid-argument' });
    expect(await queue.counts()).toMatchObject({ waiting: 0, completed: 2 });
  });

  test('a job waits for the transaction that added its duplicate, and other keys do not', async () => {
    const queue = open('twins');
    const id = await queue.add(1, { key: 'a', dedupeKey: 'd', debounce: true });
    const tx = await begin();
    expect(await queue.add(2, { tx, key: 'a', dedupeKey: 'd', debounce: true })).toBe(id);
    queue.work(({ data }) => data, { pollMs: 50 });
    expect(await queue.result(await queue.add(3, { key: 'b' }))).toBe(3);
    await tx.query('commit');
    expect(await queue.result(id)).toBe(2);
  });

  test('a handler that has lost its claim cannot commit', async () => {
    await pool.query('create table fenced (attempt int)');
    const queue = open('fenced');
    const errors: unknown[] = [];
    queue.work(
      ({ id, attempt, transaction }) =>
        transaction(async (tx) => {
          await tx.query('insert into fenced values ($1)', [attempt]);
          if (attempt === 1)
            await pool.query("update quorate_queue_job set state = 'waiting', due_at = now() where id = $1", [id]);
        }).catch((error: unknown) => void errors.push(error)),
      { concurrentMax: 1, pollMs: 50 },
    );
    await queue.result(await queue.add(1));
    expect(errors).toMatchObject([{ code: 'lease-lost' }]);
    expect((await pool.query('table fenced')).rows).toEqual([{ attempt: 2 }]);
  });

  test('a job is added exactly if the transaction commits, even if the connection is lost right then', async () => {
    const queue = open('atomic');
    for (const data of [1, 2]) {
      const tx = await pool.connect();
      await tx.query('begin');
      await queue.add(data, { tx });
      if (data === 2) await tx.query('commit');
      tx.release(true);
    }
    expect((await queue.list('waiting')).jobs).toMatchObject([{ data: 2 }]);
  });

  test('a finished or failed transaction, or something else in its place, is refused', async () => {
    const queue = open('refused');
    const sql = postgresJs(address());
    onTestFinished(() => sql.end());
    const [committed] = await sql.begin(async (tx) => [() => tx]);
    const [rolledBack, failed] = [await begin(), await begin()];
    await rolledBack.query('rollback');
    await failed.query('select 1 / 0').catch(() => {});
    for (const [name, tx] of Object.entries({ committed: committed!(), rolledBack, pool, null: null, object: {} }))
      await expect(queue.add(1, { tx: tx as never }), name).rejects.toMatchObject({ code: 'invalid-argument' });
    await expect(queue.add(1, { tx: failed })).rejects.toThrow('transaction is aborted');
    expect((await queue.counts()).waiting).toBe(0);
  });

  test('a claim keeps to its limit when the planner expects a single row', async () => {
    const shared = postgres(pool, { schema: 'planner' });
    await shared.prepare();
    await shared.queue('q').add(0);
    await pool.query('analyze planner.quorate_queue_job');
    await shared.queue('q').addMany(Array(200).fill({ data: 1 }));
    const claim = { claimId: 'a'.repeat(24), isRepeat: false, limit: 3, ttlMs: 1000, acceptsSuspect: true };
    await shared.backend.queues!.exchange('q', [], claim);
    expect(await shared.queue('q').counts()).toMatchObject({ running: 3 });
    await shared.close();
  });

  test('transactional handlers leave a connection for the renewal of their claims', async () => {
    const queue = open('crowded', connect({ max: 3 }));
    const ids = await queue.addMany(Array(4).fill({ data: 1 }));
    const renewed = "select from quorate_queue_job where queue = 'crowded' and due_at > last_start + interval '4 s'";
    const allRenewed = expect.poll(async () => (await pool.query(renewed)).rowCount, WAIT).toBe(4);
    const proceed = Promise.resolve(allRenewed).then(() => {});
    queue.work(({ transaction }) => transaction(() => proceed), { ttlMs: 3000 });
    await proceed;
    for (const id of ids) await queue.result(id);
  });

  test('a worker that stalls just before its commit does not keep the job locked', async () => {
    await pool.query('create table stalled (attempt int)');
    const shared = postgres(pool, { onWarning() {} });
    onTestFinished(() => shared.close({ timeoutMs: 0 }));
    const queue = shared.queue('stalled');
    const id = await queue.add(1);
    const store = shared.backend.queues as Required<QueueStore<PostgresClient>>;
    const complete = store.completeWithin.bind(store);
    vi.spyOn(store, 'completeWithin').mockImplementationOnce(async (...request) => {
      const isCompleted = await complete(...request);
      await queue.result(id);
      return isCompleted;
    });
    queue.work(
      ({ attempt, transaction }) =>
        transaction(async (tx) => void (await tx.query('insert into stalled values ($1)', [attempt]))),
      { ttlMs: 1000, runMaxMs: 1500, retryDelayMs: () => 0 },
    );
    await queue.result(id);
    expect((await pool.query('table stalled')).rows).toEqual([{ attempt: expect.toSatisfy((n: number) => n > 1) }]);
  });

  test('a message wakes the relay of another instance, also after its connection was lost', async () => {
    const relayPool = connect({ application_name: 'relay' });
    const [relaying, sending, stop] = [postgres(relayPool, { onWarning() {} }), postgres(pool), new AbortController()];
    onTestFinished(async () => {
      stop.abort();
      await Promise.all([relaying.close(), sending.close()]);
      await relayPool.end();
    });
    // The stream is read directly, because a relay would also find the message by polling.
    const { outboxes } = relaying.backend as PostgresBackend;
    const wakeups = outboxes!.wakeups!('mail', stop.signal)[Symbol.asyncIterator]();
    for (const body of [1, 2]) {
      // Each registration yields once.
      await wakeups.next();
      const woken = wakeups.next();
      const tx = await begin();
      await sending.outbox('mail').send(tx, { key: 'k', body });
      await tx.query('commit');
      expect(await Promise.race([woken, setTimeout(20_000, 'late', { ref: false })])).toMatchObject({ done: false });
      // Drops the remaining notifications of this message.
      sending.backend.disconnect!();
      await pool.query("select pg_terminate_backend(pid) from pg_stat_activity where application_name = 'relay'");
    }
  });

  test('quorate queues lists, shows, redrives, cancels, purges and pauses', async () => {
    const shared = postgres(pool, { schema: 'cli', onWarning() {} });
    await shared.prepare();
    const queue = shared.queue('emails');
    const [dead] = await queue.addMany(Array(3).fill({ data: 'secret', attemptsMax: 1 }));
    const delayed = await queue.add('later', { delayMs: 3_600_000 });
    const worker = queue.work(() => Promise.reject(new Error('bounced\u001b[2J')));
    await expect.poll(() => queue.counts(), WAIT).toMatchObject({ dead: 3 });
    await worker.stop();
    const engine = `postgres://postgres@${server.host}:${server.port}/postgres`;
    const run = (line: string) =>
      quorate(['queues', ...line.split(' ').filter(Boolean), '--engine', engine, '--prefix', 'cli']);

    expect((await run('')).out).toMatch(/^NAME +WAITING.*\nemails +0 +1 +0 +0 +3 +0 +no +-\n$/);
    const page = await run('emails --state dead --limit 2 --json');
    expect(
      page.out
        .trimEnd()
        .split('\n')
        .map((line) => JSON.parse(line).state),
    ).toEqual(['dead', 'dead']);
    expect([page.out.includes('secret'), page.err]).toEqual([false, expect.stringContaining('--limit')]);
    expect((await run(`show emails ${dead}`)).out).toMatch(
      /^data +"secret"\n.*^error +bounced\\u001b.*^attempt 1 failed.*^ +at /ms,
    );
    expect(await run(`redrive emails ${delayed}`)).toMatchObject({
      status: 1,
      err: expect.stringContaining('is delayed'),
    });
    for (const line of [
      'cancel emails --all --limit 1',
      'delete emails --all --key k',
      'purge emails waiting',
      'redrive emails --all --limit 1',
    ])
      expect(await run(line), line).toMatchObject({ status: 2 });
    expect(await run('delete emails --all --state dead')).toMatchObject({
      status: 2,
      err: expect.stringMatching(/--state applies only to quorate queues <name>, and to quorate queues cancel/),
    });
    for (const line of [`redrive emails ${dead}`, `cancel emails ${delayed}`, 'purge emails cancelled', 'pause emails'])
      expect(await run(line), line).toMatchObject({ status: 0 });
    expect(JSON.parse((await run('redrive emails --all --json')).out)).toEqual({
      action: 'redrive',
      name: 'emails',
      count: 2,
    });
    expect(await queue.counts()).toMatchObject({ waiting: 3, delayed: 0, dead: 0, cancelled: 0, isPaused: true });
    await queue.addMany(['a', 'a', 'b'].map((key, index) => ({ data: 0, id: `job-${index}`, key, delayMs: HOUR_MS })));
    expect((await run('update emails job-2 --priority -5 --delay 0')).out).toBe(
      'job job-2 of queue emails: waiting, priority -5\n',
    );
    expect((await run('cancel emails --all --state delayed --key a')).out).toBe('queue emails: cancelled 2 jobs\n');
    expect(await run('run emails job-0')).toMatchObject({ status: 1, err: expect.stringContaining('is cancelled') });
    expect((await run('resume emails')).out).toBe('queue emails: resumed\n');
    expect((await run('delete emails --all')).out).toBe('queue emails: deleted 6 jobs\n');
    await shared.close();
  });

  test('jobs survive killed and stopped workers and a crash of the database', () =>
    surviveOnPostgres(server, { jobs: 600, keys: 19, isTransactional: (number) => number % 2 === 0 }));
});
