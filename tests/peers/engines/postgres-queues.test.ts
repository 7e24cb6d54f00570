import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { postgres } from '@quorate/engines/postgres';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { PostgresServer, postgresPrograms } from './postgres-server.fixture.ts';

const programs = postgresPrograms();
if (programs === undefined) console.log('skipped: PostgreSQL is not installed (Debian: postgresql)');

const WAIT = { timeout: 40_000, interval: 20 };
const JOBS = 300;
const KEYS = 10;

/** Records each job in the transaction that completes it. With `HANGS`, it stops inside the transactions of some. */
const PROGRAM = `
  import pg from 'pg';
  import { postgres } from '@quorate/engines/postgres';

  const handler = ({ key, data, transaction }) =>
    transaction(async (tx) => {
      await tx.query('insert into effects (key, data) values ($1, $2)', [key, data]);
      if (process.env.HANGS && data >= 50) await new Promise(() => console.log('hanging'));
    });
  postgres(new pg.Pool()).queue('effects').work(handler, { ttlMs: 1000, pollMs: 100, concurrentMax: 4 });`;

describe.skipIf(programs === undefined)('a queue on PostgreSQL', () => {
  let server: PostgresServer;
  let pool: pg.Pool;
  const connect = (): pg.Pool => new pg.Pool({ host: server.host, port: server.port, user: 'postgres' });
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

  function startWorker(more: object = {}): ChildProcess {
    const env = { ...process.env, PGHOST: server.host, PGPORT: String(server.port), PGUSER: 'postgres', ...more };
    const cwd = fileURLToPath(new URL('.', import.meta.url));
    const child = spawn(process.execPath, ['--input-type=module', '-e', PROGRAM], {
      cwd,
      env,
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    onTestFinished(() => void child.kill('SIGKILL'));
    return child;
  }

  test('a sample of stored jobs runs in order', async () => {
    await pool.query(`
      insert into quorate_queue_job (id, queue, state, due_at, priority, key, key_limit, size, data, options) values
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

  test('jobs take effect exactly once and in order although a worker is killed', { timeout: 90_000 }, async () => {
    await pool.query('create table effects (seq serial, key text, data int)');
    const queue = open('effects');
    const all = Array.from({ length: JOBS }, (_, data) => data);
    await queue.addMany(all.map((data) => ({ data, key: `k${data % KEYS}` })));
    const victim = startWorker({ HANGS: '1' });
    await once(victim.stdout!, 'data');
    for (const _ of [1, 2]) startWorker();
    victim.kill('SIGKILL');
    await expect.poll(async () => (await queue.counts()).completed, WAIT).toBe(JOBS);
    const { rows } = await pool.query(
      'select array_agg(data order by seq) as data from effects group by key order by key',
    );
    expect(rows).toEqual(all.slice(0, KEYS).map((key) => ({ data: all.filter((data) => data % KEYS === key) })));
    expect((await pool.query('select from quorate_queue_job where crashes > 0')).rowCount).toBeGreaterThan(0);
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
    const id = await queue.add(1, { key: 'a', dedupeKey: 'd' });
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
});
