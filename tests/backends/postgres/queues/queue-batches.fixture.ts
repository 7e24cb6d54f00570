/**
 * A large claim on PostgreSQL is one row, and leaves the rows of its jobs untouched. They must still act as running.
 */
import type { QueueStore } from '@quorate/engines';
import { type PostgresClient, postgres } from '@quorate/engines/postgres';
import type pg from 'pg';
import { describe, expect, onTestFinished, test } from 'vitest';
import { HOUR_MS, idOf, KEEP } from '../../suites/queue-store.fixture.ts';

type Store = Required<QueueStore<PostgresClient>>;

const BATCH = 40;
const COMPLETE = { kind: 'complete', result: undefined } as const;
const REPEATABLE_READ = { options: '-c default_transaction_isolation=repeatable\\ read' };
const WAIT = { timeout: 20_000, interval: 10 };

export function testQueueBatches(connect: (options?: pg.PoolConfig) => pg.Pool): void {
  let claims = 0;

  function open(options?: pg.PoolConfig) {
    const pool = connect(options);
    const shared = postgres(pool, { onWarning() {} });
    onTestFinished(() => shared.close({ timeoutMs: 0 }).then(() => pool.end()));
    return { pool, shared, store: shared.backend.queues as Store };
  }

  const request = (changes: object = {}) => ({
    claimId: idOf(++claims),
    isRepeat: false,
    limit: BATCH,
    ttlMs: HOUR_MS,
    acceptsSuspect: true,
    ...changes,
  });

  async function withJobs(count: number) {
    const { pool, shared, store } = open();
    const name = `batches ${++claims}`;
    const queue = shared.queue<number>(name);
    const ids = await queue.addMany(Array.from({ length: count }, (_, data) => ({ data })));
    const begin = async (): Promise<pg.PoolClient> => {
      const tx = await pool.connect();
      onTestFinished(() => tx.release(true));
      await tx.query('begin');
      return tx;
    };
    const batchSizes = async (): Promise<number[]> => {
      const sql = 'select cardinality(jobs) as size from quorate_queue_batch where queue = $1';
      return (await pool.query(sql, [name])).rows.map(({ size }) => size);
    };
    const claim = async (changes?: object) => (await store.exchange(name, [], request(changes))).jobs;
    return { pool, shared, store, name, queue, ids, begin, batchSizes, claim };
  }

  /** The first jobs are in a batch, and two more are waiting. */
  async function withBatch(ttlMs = HOUR_MS) {
    const world = await withJobs(BATCH + 2);
    const first = request({ ttlMs });
    const { jobs } = await world.store.exchange(world.name, [], first);
    expect(await world.batchSizes()).toEqual([BATCH]);
    const held = jobs.map(({ id }) => ({ id, claimId: first.claimId }));
    const get = async (at: number) => (await world.store.get(world.name, [world.ids[at]!]))[0]!;
    return { ...world, first, jobs, held, get };
  }

  describe('a batch', () => {
    test('writes no job, and its jobs are read as running', async () => {
      const { pool, store, name, queue, ids, jobs, get, claim } = await withBatch();
      expect(jobs.map(({ id, attempt }) => [id, attempt])).toEqual(ids.slice(0, BATCH).map((id) => [id, 1]));
      const written = await pool.query('select from quorate_queue_job where queue = $1 and attempt > 0', [name]);
      expect(written.rowCount).toBe(0);
      expect(await get(0)).toMatchObject({ state: 'running', attempt: 1, startedAtMs: expect.any(Number) });
      expect(await get(BATCH)).toMatchObject({ state: 'waiting', attempt: 0, startedAtMs: undefined });
      expect(await queue.counts()).toMatchObject({ running: BATCH, waiting: 2 });
      expect((await queue.list('waiting')).jobs.map(({ id }) => id)).toEqual(ids.slice(BATCH));
      expect(await claim({ runningMax: BATCH + 1 })).toMatchObject([{ id: ids[BATCH] }]);
      expect(await claim()).toMatchObject([{ id: ids[BATCH + 1] }]);
      expect(await store.waitingMs(name)).toBe(0);
      const listed: string[] = [];
      let cursor: string | undefined;
      do {
        const page = await store.list(name, 'running', 7, cursor);
        listed.push(...page.jobs.map(({ id }) => id));
        cursor = page.next;
      } while (cursor !== undefined);
      expect(listed).toEqual(ids);
    });

    test('leaves jobs with a key, a chosen id or a dedupe key to their own rows, in the same order', async () => {
      const { store, name, queue, batchSizes, claim } = await withJobs(BATCH);
      await queue.add(-1, { id: 'chosen', priority: 1 });
      await queue.add(BATCH, { dedupeKey: 'twin' });
      await queue.add(BATCH + 1, { key: 'k' });
      await store.maintain(name, KEEP);
      const numbers = (await claim({ limit: 100 })).map(({ data }) => Number(data));
      expect(numbers).toEqual(Array.from({ length: BATCH + 3 }, (_, at) => at - 1));
      expect(await batchSizes()).toEqual([BATCH]);
    });

    test('accepts each kind of settlement once, under its own claim, and ends with its last job', async () => {
      const { store, name, held, get, batchSizes } = await withBatch();
      const { startedAtMs } = await get(0);
      const settle = async (...settlements: Parameters<Store['exchange']>[1]) =>
        (await store.exchange(name, settlements)).rejected;
      const stranger = { ...held[5]!, claimId: idOf(0), ...COMPLETE };
      expect(await settle({ ...held[0]!, ...COMPLETE }, stranger)).toEqual([stranger.id]);
      const mixed = [
        { ...held[1]!, kind: 'complete', result: '7' },
        { ...held[2]!, kind: 'retry', error: 'failed', delayMs: HOUR_MS },
        { ...held[3]!, kind: 'fail', error: 'failed' },
        { ...held[4]!, kind: 'release', delayMs: 0 },
      ] as const;
      expect(await settle(...mixed, stranger)).toEqual([stranger.id]);
      expect(await settle(...mixed)).toHaveLength(4);
      expect(await Promise.all([0, 1, 2, 3, 4, 5].map(get))).toMatchObject([
        { state: 'completed', attempt: 1, startedAtMs },
        { state: 'completed', attempt: 1, startedAtMs, result: '7' },
        { state: 'delayed', attempt: 1 },
        { state: 'dead', attempt: 1 },
        { state: 'waiting', attempt: 0 },
        { state: 'running', attempt: 1 },
      ]);
      expect(await batchSizes()).toEqual([BATCH - 5]);
      const rest = held.slice(5).map((each) => ({ ...each, ...COMPLETE, isDiscarded: true }));
      const last = await store.exchange(name, rest, request());
      expect(last).toMatchObject({ rejected: [], hasKeptNone: true, jobs: { length: 3 } });
      expect(await batchSizes()).toEqual([]);
    });

    test('expires as an attempt and a crash, except for jobs that were extended, pinned or are locked', async () => {
      const { shared, store, name, ids, held, get, begin, batchSizes, claim } = await withBatch(1);
      const { startedAtMs } = await get(0);
      expect(await store.extend(name, [{ ...held[0]!, progress: '5' }], HOUR_MS)).toEqual({ lost: [], cancelled: [] });
      expect(await store.pin(name, held[1]!, { ttlMs: HOUR_MS, maxMs: HOUR_MS, isForced: true })).toBe(true);
      const tx = await begin();
      expect(await store.completeWithin(tx, name, held[2]!, undefined)).toBe(true);
      await store.cancel(name, [ids[3]!]);
      await store.setPaused(name, true);
      expect((await store.exchange(name, [], request())).dueInMs).toBe(0);
      expect((await shared.backend.due!([{ kind: 'queue', name }]))[0]).toMatchObject({ dueInMs: 0 });
      await store.setPaused(name, false);
      await store.maintain(name, KEEP);
      expect(await Promise.all([0, 1, 2, 3, 4].map(get))).toMatchObject([
        { state: 'running', attempt: 1, crashes: 0, startedAtMs, progress: '5' },
        { state: 'running', attempt: 1, crashes: 0 },
        { state: 'running', attempt: 1, crashes: 0 },
        { state: 'cancelled', attempt: 1 },
        { state: 'waiting', attempt: 1, crashes: 1, startedAtMs },
      ]);
      expect((await store.exchange(name, [{ ...held[4]!, ...COMPLETE }])).rejected).toEqual([ids[4]]);
      expect((await store.extend(name, [held[4]!], HOUR_MS)).lost).toEqual([ids[4]]);
      await tx.query('rollback');
      await store.maintain(name, KEEP);
      expect(await batchSizes()).toEqual([]);
      expect(await claim({ limit: 1 })).toMatchObject([{ id: ids[2], attempt: 2, crashes: 1 }]);
    });

    test('does not wake idle workers', async () => {
      const { shared, name, claim } = await withJobs(BATCH);
      await claim();
      const [answer] = await shared.backend.due!([{ kind: 'queue', name }]);
      expect(answer).toMatchObject({ dueInMs: expect.toSatisfy((ms: number) => ms > HOUR_MS / 2) });
    });

    test('is returned again if the response was lost', async () => {
      const { store, name, first, jobs, held, batchSizes } = await withBatch();
      expect((await store.exchange(name, [], { ...first, isRepeat: true })).jobs).toEqual(
        jobs.map((job) => ({ ...job, waitedMs: undefined })),
      );
      const settlements = held.map((each) => ({ ...each, ...COMPLETE }));
      expect((await store.exchange(name, settlements)).rejected).toEqual([]);
      expect(await batchSizes()).toEqual([]);
    });

    test('returns small and large payloads in order, also when it is repeated', async () => {
      const { shared, store, name } = await withJobs(0);
      const payloads = Array.from({ length: BATCH + 4 }, (_, at) => `${at} `.repeat(at % 3 === 0 ? 20_000 : 1));
      await shared.queue(name).addMany(payloads.map((data, at) => ({ data, ...(at < 4 && { id: `chosen ${at}` }) })));
      const claim = request({ limit: 100 });
      const { jobs } = await store.exchange(name, [], claim);
      expect(jobs.map(({ data }) => JSON.parse(data))).toEqual(payloads);
      const repeated = await store.exchange(name, [], { ...claim, isRepeat: true });
      expect(repeated.jobs.map(({ data }) => JSON.parse(data)).sort()).toEqual(payloads.toSorted());
    });

    test('has jobs that a cancellation only marks, and that cannot be changed', async () => {
      const { store, name, ids, held, get } = await withBatch();
      expect(await store.update(name, ids, { priority: 5 })).toBe(2);
      expect(await store.cancel(name, ids, { result: 'null' })).toBe(2);
      expect(await store.cancel(name, ids.slice(0, 2))).toBe(2);
      expect(await get(0)).toMatchObject({ state: 'running' });
      expect((await store.extend(name, [held[0]!], HOUR_MS)).cancelled).toEqual([ids[0]]);
      await store.exchange(name, [{ ...held[1]!, kind: 'retry', error: 'aborted', delayMs: 0 }]);
      expect(await get(1)).toMatchObject({ state: 'cancelled' });
    });

    test('lets a transaction complete one job without blocking the others', async () => {
      const { store, name, queue, held, begin } = await withBatch();
      const tx = await begin();
      expect(await store.completeWithin(tx, name, { ...held[0]!, claimId: idOf(0) }, undefined)).toBe(false);
      expect(await store.completeWithin(tx, name, held[0]!, undefined)).toBe(true);
      expect((await store.exchange(name, [{ ...held[1]!, ...COMPLETE }])).rejected).toEqual([]);
      await tx.query('commit');
      expect(await queue.counts()).toMatchObject({ completed: 2, running: BATCH - 2 });
    });

    describe.each([
      ['read committed', undefined],
      ['repeatable read', REPEATABLE_READ],
    ])('that commits while a statement at %s waits', (_level, options) => {
      const isWaiting = async (pool: pg.Pool): Promise<boolean> =>
        (await pool.query('select from pg_locks where not granted')).rowCount === 1;

      test('is not claimed a second time', async () => {
        const { pool, name, ids, begin, claim } = await withJobs(BATCH + 2);
        const { store } = open(options);
        const settlement = { id: ids[0]!, claimId: idOf(claims + 1), ...COMPLETE };
        await claim({ limit: 1 });
        const tx = await begin();
        await tx.query('select from quorate_queue_job where id = $1 for update', [ids[0]]);
        const late = store.exchange(name, [settlement], request({ limit: 100 }));
        await expect.poll(() => isWaiting(pool), WAIT).toBe(true);
        expect(await claim()).toHaveLength(BATCH);
        await tx.query('commit');
        expect(await late).toMatchObject({ rejected: [], jobs: [{ id: ids.at(-1) }] });
      });

      test('is not cancelled as if it were waiting', async () => {
        const { pool, name, queue, ids, begin } = await withJobs(BATCH);
        const { store } = open(options);
        const tx = await begin();
        const claiming = postgres({ query: tx.query.bind(tx) } as unknown as pg.Client).backend.queues!;
        await claiming.exchange(name, [], request());
        const late = store.cancel(name, [ids[0]!]);
        await expect.poll(() => isWaiting(pool), WAIT).toBe(true);
        await tx.query('commit');
        expect(await late).toBe(1);
        expect(await queue.counts()).toMatchObject({ running: BATCH, cancelled: 0 });
      });
    });

    test('never shares a job with another claim, whatever their sizes and isolation levels', async () => {
      const { name, ids } = await withJobs(3000);
      const drain = async (limit: number, options?: pg.PoolConfig): Promise<string[]> => {
        const { store } = open(options);
        const all: string[] = [];
        for (let settlements: Parameters<Store['exchange']>[1] = [], isOver = false; !isOver;) {
          const claim = request({ limit });
          const { jobs, rejected, dueInMs } = await store.exchange(name, settlements, claim);
          expect(rejected).toEqual([]);
          all.push(...jobs.map(({ id }) => id));
          settlements = jobs.map(({ id }) => ({ id, claimId: claim.claimId, ...COMPLETE, isDiscarded: true }));
          isOver = jobs.length === 0 && dueInMs !== 0;
        }
        return all;
      };
      const claimed = await Promise.all([drain(BATCH), drain(BATCH), drain(100), drain(5), drain(5, REPEATABLE_READ)]);
      expect(claimed.flat().sort()).toEqual(ids.toSorted());
    });

    test('is read from a sample of the stored format', async () => {
      const { pool, store, name, queue, ids } = await withJobs(2);
      await pool.query(
        `insert into quorate_queue_batch (queue, claim, claimed_at, expires_at, jobs)
        values ($1, '126bdca8ab74e5eeac96cbcc', '2020-01-01 00:00Z', '2020-01-01 00:01Z', array[$2])`,
        [name, ids[0]],
      );
      expect(await queue.counts()).toMatchObject({ running: 1, waiting: 1 });
      await store.maintain(name, KEEP);
      const expected = { state: 'waiting', attempt: 1, crashes: 1, startedAtMs: Date.UTC(2020, 0) };
      expect(await store.get(name, [ids[0]!])).toMatchObject([expected]);
    });
  });
}
