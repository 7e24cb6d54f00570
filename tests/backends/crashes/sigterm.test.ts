import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { request } from 'node:http';
import { type AddressInfo, connect, createServer } from 'node:net';
import { fileURLToPath } from 'node:url';
import { postgres } from '@quorate/engines/postgres';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { PostgresServer, postgresPrograms } from '../../servers/postgres-server.fixture.ts';

const programs = postgresPrograms();
if (programs === undefined) console.log('skipped: PostgreSQL is not installed (Debian: postgresql)');

/** The start of every child program. No lease expires during the tests. `work` rejects when its signal aborts. */
const PRELUDE = `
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

  const page = readFileSync(new URL('../../../docs/production/database-operations.md', import.meta.url), 'utf8');

  test("the manual's example finishes a request in flight and exits by itself", async () => {
    const code = /```ts run postgres\n(.*?)await shutDown\(\);/s.exec(page)![1]!;
    const probe = createServer().listen(0, '127.0.0.1');
    await once(probe, 'listening');
    const { port } = probe.address() as AddressInfo;
    await new Promise((resolve) => probe.close(resolve));
    const program = code.replace(
      'express()',
      "$&.post('/orders', express.json(), (_, response) => response.sendStatus(201))",
    );
    const database = { PGHOST: server.host, PGPORT: String(server.port), PGUSER: 'postgres' };
    const child = spawn(process.execPath, ['--input-type=module', '-e', `${program}; console.log('ready')`], {
      cwd: fileURLToPath(new URL('../..', import.meta.url)),
      env: { ...process.env, ...database, HOST: '127.0.0.1', PORT: String(port) },
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    onTestFinished(() => void child.kill('SIGKILL'));
    const exited = once(child, 'exit');
    await once(child.stdout, 'data');
    const isListening = (): Promise<boolean> =>
      new Promise((resolve) => {
        const socket = connect(port, '127.0.0.1', () => resolve(socket.destroy().destroyed));
        socket.on('error', () => resolve(false));
      });
    await expect.poll(isListening, { timeout: 20_000 }).toBe(true);
    const headers = { 'content-type': 'application/json', expect: '100-continue' };
    const post = request({ host: '127.0.0.1', port, method: 'POST', path: '/orders', headers });
    await once(post, 'continue');
    child.kill('SIGTERM');
    await expect.poll(isListening, { timeout: 20_000 }).toBe(false);
    const [response] = await once(post.end('{}'), 'response');
    expect([response.resume().statusCode, await exited]).toEqual([201, [0, null]]);
  });

  /**
   * Runs a program and sends SIGTERM each time it prints "ready". Returns its exit code or signal, its other output,
   * and the number of locks that it left held.
   */
  async function terminated(program: string): Promise<{ end: unknown; output: string; held: number }> {
    const LOCK = `${++count}:`;
    const env = { ...process.env, PGHOST: server.host, PGPORT: String(server.port), PGUSER: 'postgres', LOCK };
    const cwd = fileURLToPath(new URL('../..', import.meta.url));
    const child = spawn(process.execPath, ['--input-type=module', '--eval', PRELUDE + program], { cwd, env });
    onTestFinished(() => void child.kill('SIGKILL'));
    let output = '';
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (chunk) => {
        output += chunk;
        if (output.includes('ready\n')) child.kill('SIGTERM');
        output = output.replace('ready\n', '');
      });
    const [code, signal] = await once(child, 'close');
    return { end: signal ?? code, output: output.trim(), held: (await postgres(pool).locks(LOCK)).length };
  }

  test('without a handler, aborts the work, releases its locks, and ends the process', async () => {
    // Disable the two-second grace period, so that it cannot expire on a slow machine.
    const program = `
      const { setTimeout } = globalThis;
      globalThis.setTimeout = (call, ms, ...rest) => setTimeout(call, ms === 2000 ? 600_000 : ms, ...rest);
      const slow = await lock('slow').acquire();
      slow.signal.onabort = () => sleep(100).then(() => slow.release());
      await lock().run(work);`;
    expect(await terminated(program)).toEqual({ end: 'SIGTERM', output: '', held: 0 });
  });

  test('frees a key that a cache is loading for the next instance', async () => {
    const program = `await shared.cache('rates', (_, load) => work(load), { freshMs: 1000, loadMs: 600_000 }).get('EUR');`;
    expect(await terminated(program)).toMatchObject({ end: 'SIGTERM', output: '' });
    const request = { name: 'cache/rates/EUR', attempt: 'next', ttlMs: 1000, waits: false };
    expect(await postgres(pool).backend.leases.acquire(request)).toMatchObject({ kind: 'taken' });
  });

  test('does not turn aborted, unawaited work into an uncaught exception', async () => {
    const program = `
      process.on('uncaughtException', () => process.exit(1));
      const slow = await lock('slow').acquire();
      slow.signal.onabort = () => sleep(100).then(() => slow.release());
      void lock().run(work);`;
    expect(await terminated(program)).toEqual({ end: 'SIGTERM', output: '', held: 0 });
  });

  test('still gives holders time to release when it arrives twice, as under npm', async () => {
    const program = `
      const slow = await lock('slow').acquire();
      slow.signal.onabort = () => [process.kill(process.pid), sleep(100).then(() => slow.release())];
      await lock().run(work);`;
    expect(await terminated(program)).toEqual({ end: 'SIGTERM', output: '', held: 0 });
  });

  test('ends PID 1 of a container, even if it has never held a lock', async () => {
    const program = `
      Object.defineProperties(process, { pid: { value: 1 }, kill: { value() {} } });
      postgres(pool);
      await work({});`;
    expect(await terminated(program)).toEqual({ end: 143, output: '', held: 0 });
  });

  test('ends the process even if its work continues, and leaves that lock to expire', async () => {
    const program = 'await lock().run(() => work({}));';
    expect(await terminated(program)).toEqual({ end: 'SIGTERM', output: '', held: 1 });
  });

  test.each([
    ['a relay', `shared.outbox('again').relay(() => {})`],
    ['a lock', `lock('other').run(() => sleep(5)).catch(() => {})`],
    ['a lock by its token', `lock('other').run(() => {}, { token: 1n }).catch(() => {})`],
    ['a limit', `shared.limit('again', { perSecond: 10 }).acquire().catch(() => {})`],
  ])('ends the process even while %s is requested in a loop', async (_what, call) => {
    const program = `void lock().run(() => work({})); for (;;) await ${call};`;
    expect(await terminated(program)).toEqual({ end: 'SIGTERM', output: '', held: 1 });
  });

  test('lets a handler that calls close finish while such a loop runs', async () => {
    const program = `
      process.once('SIGTERM', () => shared.close().finally(() => process.exit(3)));
      lock().run(work).catch(() => {});
      for (;;) await shared.outbox('again').relay(() => {});`;
    expect(await terminated(program)).toEqual({ end: 3, output: '', held: 0 });
  });

  test.each([
    ['tries a lock that this process holds', 'await lock().acquire();', 'await lock().tryAcquire();'],
    ['tries a semaphore that this process holds', 'await permits.acquire();', 'await permits.tryAcquire();'],
    [
      're-enters a lock that is being released',
      'const held = await lock().acquire(); void held.release();',
      'await lock().run(() => {}, { token: held.token }).catch(() => {});',
    ],
  ])('is handled during a loop that %s', async (_what, before, call) => {
    const program = `
      process.once('SIGTERM', () => process.exit(3));
      const permits = shared.semaphore(process.env.LOCK, { size: 1 });
      ${before} ready(); for (;;) ${call}`;
    expect(await terminated(program)).toMatchObject({ end: 3, output: '' });
  });

  test('ends a process that no longer holds anything', async () => {
    const program = 'await lock().run(() => {}); await work({});';
    expect(await terminated(program)).toEqual({ end: 'SIGTERM', output: '', held: 0 });
  });

  test('handling does not keep an idle process alive', async () => {
    const program = 'await lock().run(() => {}); await pool.end();';
    expect(await terminated(program)).toEqual({ end: 0, output: '', held: 0 });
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
  ])(
    'is left to a handler that was added %s the lock was acquired, and so is a second signal',
    async (_when, program) => {
      expect(await terminated(`${program} await work({});`)).toEqual({ end: 'SIGTERM', output: 'false 0', held: 1 });
    },
  );
});
