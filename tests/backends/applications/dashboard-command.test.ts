import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { get } from 'node:http';
import { createInterface } from 'node:readline';
import type { Table, View } from '@quorate/dashboard/internal';
import { postgres } from '@quorate/engines/postgres';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { COMMAND } from '../../../tools/test/command.ts';
import { quorate } from '../../chaos/quorate-command.ts';
import { PostgresServer, postgresPrograms } from '../../servers/postgres-server.fixture.ts';
import { RedisServer, redisPrograms } from '../../servers/redis-server.fixture.ts';
import { interrupt } from '../../web-pages/browser.fixture.ts';

const HEADERS = { 'x-quorate-dashboard': '1' };

async function startDashboard(environment: Record<string, string>, ...flags: string[]) {
  const command = spawn(process.execPath, [COMMAND, 'dashboard', '--port', '0', ...flags], {
    env: { ...process.env, ...environment },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  onTestFinished(() => void command.kill('SIGKILL'));
  const [url] = (await once(createInterface(command.stdout), 'line')) as [string];
  const view = (query: string): Promise<Response> => fetch(`${url}&api=view&section=${query}`, { headers: HEADERS });
  return { command, url, view };
}

test('quorate dashboard refuses a public address without --insecure', async () => {
  const ended = await quorate(['dashboard', '--host', '0.0.0.0']);
  expect(ended).toMatchObject({ status: 2, err: expect.stringContaining('--insecure') });
});

const programs = postgresPrograms();
describe.skipIf(programs === undefined)('quorate dashboard on PostgreSQL', () => {
  let server: PostgresServer;
  let pool: pg.Pool;
  let environment: { QUORATE_ENGINE: string };
  beforeAll(async () => {
    server = await PostgresServer.start(programs!);
    environment = { QUORATE_ENGINE: `postgres://postgres:hush@${server.host}:${server.port}/postgres` };
    pool = new pg.Pool({ connectionString: environment.QUORATE_ENGINE });
    await using shared = postgres(pool);
    await shared.prepare();
    for (const first of [0, 5050])
      await shared.queue('emails').addMany(Array.from({ length: 5050 }, (_, i) => ({ data: `user ${first + i}.` })));
  });
  afterAll(async () => {
    await pool?.end();
    await server?.stop();
  });

  test('fails at the start if the database has no tables', async () => {
    const { status, out, err } = await quorate(['dashboard', '--port', '0', '--prefix', 'other'], { environment });
    expect([status, out, err.includes('hush')]).toEqual([1, '', false]);
  });

  test('shows every section, caps counts and searches, and stops on Ctrl-C', async () => {
    const { command, url, view } = await startDashboard(environment);
    expect(url).toMatch(/^http:\/\/127\.0\.0\.1:\d+\/\?token=[\da-f]{48}$/);
    expect((await fetch(new URL('/?api=session', url), { headers: HEADERS })).status).toBe(403);
    const { sections } = await (await fetch(`${url}&api=session`, { headers: HEADERS })).json();
    for (const { id } of sections) expect((await view(id)).status, id).toBe(200);
    const table = async (query: string) =>
      ((await (await view(query)).json()) as View).blocks.findLast((block) => 'search' in block) as Table;
    expect((await table('queues')).rows[0]?.cells[1]).toMatchObject({ count: 10_000, isCapped: true });
    let [search, pages] = [await table('queues&queue=emails&search=10099.'), 1];
    for (; search.next !== undefined; pages++)
      search = await table(`queues&queue=emails&search=10099.&page=${encodeURIComponent(search.next)}`);
    expect([search.rows.length, pages > 1]).toEqual([1, true]);
    expect(await interrupt(command)).toBe(0);
  });

  test('checks the host name and the password, and can be read-only', async () => {
    const withPassword = { ...environment, QUORATE_DASHBOARD_PASSWORD: 'a:b' };
    const { url } = await startDashboard(withPassword, '--read-only', '--allow-host', 'ops.test');
    const statusOf = (host: string, auth: string): Promise<number | undefined> =>
      new Promise((resolve) =>
        get(url, { headers: { host }, auth }, (response) => resolve(response.resume().statusCode)),
      );
    for (const host of ['localhost:1', '[::1]:1', 'OPS.test']) expect(await statusOf(host, 'ann:a:b'), host).toBe(200);
    for (const host of ['other.test', '127.0.0.1.other.test']) expect(await statusOf(host, 'ann:a:b'), host).toBe(421);
    expect(await statusOf('localhost', 'ann:a')).toBe(401);
    const headers = { ...HEADERS, authorization: `Basic ${btoa(':a:b')}` };
    const paused = await fetch(`${url}?api=action&section=queues&action=pause&queue=a`, { method: 'POST', headers });
    expect(await paused.json()).toEqual({ message: 'The dashboard is read-only.' });
  });
});

const [redisProgram] = redisPrograms();
test.skipIf(redisProgram === undefined)('quorate dashboard reconnects after a restart of Redis', async () => {
  const server = await RedisServer.start(redisProgram!);
  onTestFinished(() => server.stop());
  const { view } = await startDashboard({ QUORATE_ENGINE: `redis://127.0.0.1:${server.port}` });
  expect((await view('cron')).status).toBe(200);
  await server.kill();
  expect((await view('cron')).ok).toBe(false);
  await server.begin();
  await expect.poll(async () => (await view('cron')).status, { timeout: 30_000 }).toBe(200);
});
