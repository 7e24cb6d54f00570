import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { postgres } from '@quorate/engines/postgres';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { PostgresServer, postgresPrograms } from './postgres-server.fixture.ts';

const programs = postgresPrograms();
if (programs === undefined) console.log('skipped: PostgreSQL is not installed (Debian: postgresql)');

/** No lease ends by itself while the tests run. `work` rejects when it is told to stop. */
const BEGINNING = `
  import pg from 'pg';
  import { setTimeout as sleep } from 'node:timers/promises';
  import { postgres } from '@quorate/engines/postgres';

  const pool = new pg.Pool();
  const shared = postgres(pool);
  const lock = (name = '') => shared.lock(process.env.LOCK + name, { ttlMs: 600_000, timeoutMs: 60_000 });
  const ready = () => console.log('ready');
  const work = ({ signal }) => (ready(), sleep(600_000, undefined, { signal }));`;

describe.skipIf(programs === undefined)('SIGTERM', () => {
  let server: PostgresServer;
  let pool: pg.Pool;
  let count = 0;
  beforeAll(async () => {
    server = await PostgresServer.start(programs!);
    pool = new pg.Pool({ host: server.host, port: server.port, user: 'postgres' });
    await postgres(pool).prepare();
  });
  afterAll(async () => {
    await pool?.end();
    await server?.stop();
  });

  /** Sends the signal each time the program is ready. Gives how it ended, what else it said, and how many of its locks are left. */
  async function terminated(program: string): Promise<{ end: unknown; said: string; held: number }> {
    const LOCK = `${++count}:`;
    const env = { ...process.env, PGHOST: server.host, PGPORT: String(server.port), PGUSER: 'postgres', LOCK };
    const cwd = fileURLToPath(new URL('../..', import.meta.url));
    const child = spawn(process.execPath, ['--input-type=module', '--eval', BEGINNING + program], { cwd, env });
    onTestFinished(() => void child.kill('SIGKILL'));
    let said = '';
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (chunk) => {
        said += chunk;
        if (said.includes('ready\n')) child.kill('SIGTERM');
        said = said.replace('ready\n', '');
      });
    const [code, signal] = await once(child, 'close');
    return { end: signal ?? code, said: said.trim(), held: (await postgres(pool).locks(LOCK)).length };
  }

  test('without a handler: work is stopped, its locks are given back, and the signal ends the process', async () => {
    // The two seconds never pass here, however slow the machine is.
    const program = `
      const { setTimeout } = globalThis;
      globalThis.setTimeout = (call, ms, ...rest) => setTimeout(call, ms === 2000 ? 600_000 : ms, ...rest);
      const slow = await lock('slow').acquire();
      slow.signal.onabort = () => sleep(100).then(() => slow.release());
      await lock().run(work);`;
    expect(await terminated(program)).toEqual({ end: 'SIGTERM', said: '', held: 0 });
  });

  test('a key that a cache is loading is left to the next instance', async () => {
    const program = `await shared.cache('rates', (_, load) => work(load), { freshMs: 1000, loadMs: 600_000 }).get('EUR');`;
    expect(await terminated(program)).toMatchObject({ end: 'SIGTERM', said: '' });
    const request = { name: 'cache/rates/EUR', attempt: 'next', ttlMs: 1000, waits: false };
    expect(await postgres(pool).backend.leases.acquire(request)).toMatchObject({ kind: 'taken' });
  });

  test('stopped work that nobody awaits does not reach a handler for crashes', async () => {
    const program = `
      process.on('uncaughtException', () => process.exit(1));
      const slow = await lock('slow').acquire();
      slow.signal.onabort = () => sleep(100).then(() => slow.release());
      void lock().run(work);`;
    expect(await terminated(program)).toEqual({ end: 'SIGTERM', said: '', held: 0 });
  });

  test('a signal that comes twice, as under npm, leaves holders their time', async () => {
    const program = `
      const slow = await lock('slow').acquire();
      slow.signal.onabort = () => [process.kill(process.pid), sleep(100).then(() => slow.release())];
      await lock().run(work);`;
    expect(await terminated(program)).toEqual({ end: 'SIGTERM', said: '', held: 0 });
  });

  test('the first process of a container ends, though it has never held anything', async () => {
    const program = `
      Object.defineProperties(process, { pid: { value: 1 }, kill: { value() {} } });
      postgres(pool);
      await work({});`;
    expect(await terminated(program)).toEqual({ end: 143, said: '', held: 0 });
  });

  test('work that goes on keeps its lock until that expires, and the process ends all the same', async () => {
    const program = 'await lock().run(() => work({}));';
    expect(await terminated(program)).toEqual({ end: 'SIGTERM', said: '', held: 1 });
  });

  test.each([
    ['a relay', `shared.outbox('again').relay(() => {})`],
    ['a lock', `lock('other').run(() => sleep(5)).catch(() => {})`],
    ['a lock by its token', `lock('other').run(() => {}, { token: 1n }).catch(() => {})`],
    ['a limit', `shared.limit('again', { perSecond: 10 }).acquire().catch(() => {})`],
  ])('also when %s is asked for in a loop', async (_what, call) => {
    const program = `void lock().run(() => work({})); for (;;) await ${call};`;
    expect(await terminated(program)).toEqual({ end: 'SIGTERM', said: '', held: 1 });
  });

  test('a handler that closes comes to its end beside such a loop', async () => {
    const program = `
      process.once('SIGTERM', () => shared.close().finally(() => process.exit(3)));
      lock().run(work).catch(() => {});
      for (;;) await shared.outbox('again').relay(() => {});`;
    expect(await terminated(program)).toEqual({ end: 3, said: '', held: 0 });
  });

  test.each([
    ['tries a lock that this process has', 'await lock().acquire();', 'await lock().tryAcquire();'],
    ['tries a semaphore that this process has', 'await permits.acquire();', 'await permits.tryAcquire();'],
    [
      'enters a lock that is being given back',
      'const held = await lock().acquire(); void held.release();',
      'await lock().run(() => {}, { token: held.token }).catch(() => {});',
    ],
  ])('is heard beside a loop that %s', async (_what, before, call) => {
    const program = `
      process.once('SIGTERM', () => process.exit(3));
      const permits = shared.semaphore(process.env.LOCK, { size: 1 });
      ${before} ready(); for (;;) ${call}`;
    expect(await terminated(program)).toMatchObject({ end: 3, said: '' });
  });

  test('ends a process that holds nothing any more', async () => {
    const program = 'await lock().run(() => {}); await work({});';
    expect(await terminated(program)).toEqual({ end: 'SIGTERM', said: '', held: 0 });
  });

  test('is not waited for by a process that has nothing left to do', async () => {
    const program = 'await lock().run(() => {}); await pool.end();';
    expect(await terminated(program)).toEqual({ end: 0, said: '', held: 0 });
  });

  const acquire = 'const held = await lock().acquire();';
  const handle = `process.once('SIGTERM', async () => {
    await sleep(50);
    console.log(held.signal.aborted, process.listenerCount('SIGTERM'));
    ready();
  });`;
  test.each([
    ['before', handle + acquire],
    ['after', acquire + handle],
  ])('is left to a handler that was added %s the lock was taken, and so is a second one', async (_when, program) => {
    expect(await terminated(`${program} await work({});`)).toEqual({ end: 'SIGTERM', said: 'false 0', held: 1 });
  });
});
