import { type ChildProcess, spawn } from 'node:child_process';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { PostgresServer, postgresPrograms } from '../../servers/postgres-server.fixture.ts';

const programs = postgresPrograms();
if (programs === undefined) console.log('skipped: PostgreSQL is not installed (Debian: postgresql)');

const EVERY_MS = 500;
const KILLS = 4;

/** One instance of an application. It runs a short report job every half second. */
const PROGRAM = `
  import pg from 'pg';
  import { setTimeout } from 'node:timers/promises';
  import { postgres } from '@quorate/engines/postgres';

  const pool = new pg.Pool();
  const shared = postgres(pool);
  const options = { everyMs: ${EVERY_MS}, missed: 'all', attemptsMax: 100, ttlMs: 1500 };
  await shared.cron('report', options, async ({ scheduledAt }) => {
    const at = scheduledAt.getTime();
    await pool.query('insert into begun (at, pid) values ($1, $2)', [at, process.pid]);
    await setTimeout(100);
    await shared.once('report ' + at, (tx) => tx.query('insert into done (at) values ($1)', [at]));
  });`;

describe.skipIf(programs === undefined)('a job on PostgreSQL', () => {
  let server: PostgresServer;
  let pool: pg.Pool;
  const machines = new Map<number, ChildProcess>();
  const start = (): void => {
    const env = { ...process.env, PGHOST: server.host, PGPORT: String(server.port), PGUSER: 'postgres' };
    const cwd = fileURLToPath(new URL('../..', import.meta.url));
    const machine = spawn(process.execPath, ['--input-type=module', '--eval', PROGRAM], { cwd, env, stdio: 'inherit' });
    machines.set(machine.pid!, machine);
  };
  beforeAll(async () => {
    server = await PostgresServer.start(programs!);
    pool = new pg.Pool({ host: server.host, port: server.port, user: 'postgres' });
    await pool.query('create table begun (at bigint, pid int); create table done (at bigint)');
  });
  afterAll(async () => {
    for (const machine of machines.values()) machine.kill('SIGKILL');
    await pool?.end();
    await server?.stop();
  });

  test('skips no run and writes each report once when its processes are killed mid-run', async () => {
    const { postgres } = await import('@quorate/engines/postgres');
    await postgres(pool).prepare();
    for (let i = 0; i < 3; i++) start();
    const last = async (): Promise<{ at: string; pid: number } | undefined> =>
      (await pool.query('select at, pid from begun order by ctid desc limit 1')).rows[0];
    let killed = 0;
    for (let seen = ''; killed < KILLS; await pause(20)) {
      const run = await last();
      const machine = machines.get(run?.pid ?? 0);
      if (run === undefined || run.at === seen || machine === undefined) continue;
      seen = run.at;
      machine.kill('SIGKILL');
      machines.delete(run.pid);
      killed += 1;
      start();
    }
    // Wait until the reports reach one second past the last kill.
    const target = Number((await last())!.at) + 1000;
    const done = async (): Promise<number[]> =>
      (await pool.query('select at from done order by at')).rows.map(({ at }) => Number(at));
    while (((await done()).at(-1) ?? 0) < target) await pause(100);
    const times = await done();
    expect(times).toEqual(times.map((_, i) => times[0]! + i * EVERY_MS));
    const { rows } = await pool.query(
      'select count(*)::int as repeated from (select at from begun group by at having count(*) > 1) as x',
    );
    expect(rows[0].repeated).toBeGreaterThan(0);
  }, 240_000);
});
