import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { postgres } from '@quorate/engines/postgres';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { PostgresServer, postgresPrograms } from '../../servers/postgres-server.fixture.ts';

const programs = postgresPrograms();
if (programs === undefined) console.log('skipped: PostgreSQL is not installed (Debian: postgresql)');

const KILLER = 7;
const STARTS_MAX = 20;

/** Relays messages, and exits successfully when none is waiting. */
const PROGRAM = `
  import pg from 'pg';
  import { setTimeout } from 'node:timers/promises';
  import { postgres } from '@quorate/engines/postgres';

  const pool = new pg.Pool();
  const shared = postgres(pool);
  const deliver = async ({ body }) => {
    if (body === ${KILLER}) process.kill(process.pid, 'SIGKILL');
    await pool.query('insert into taken values ($1)', [body]);
  };
  void shared.outbox('mail').relay(deliver, { ttlMs: 1500 });
  while ((await shared.outboxes())[0].waiting > 0) await setTimeout(100);
  await shared.close();
  await pool.end();`;

describe.skipIf(programs === undefined)('an outbox on PostgreSQL', () => {
  let server: PostgresServer;
  let pool: pg.Pool;
  beforeAll(async () => {
    server = await PostgresServer.start(programs!);
    pool = new pg.Pool({ host: server.host, port: server.port, user: 'postgres' });
    await pool.query('create table taken (body int)');
  });
  afterAll(async () => {
    await pool?.end();
    await server?.stop();
  });

  test('dead-letters a message that kills its process, and delivers all others', async () => {
    await using shared = postgres(pool);
    await shared.prepare();
    const outbox = shared.outbox<number>('mail');
    const bodies = Array.from({ length: 20 }, (_, i) => i);
    await shared.once('send', (tx) => outbox.send(tx, ...bodies.map((body) => ({ key: `${body}`, body }))));
    const env = { ...process.env, PGHOST: server.host, PGPORT: String(server.port), PGUSER: 'postgres' };
    const cwd = fileURLToPath(new URL('../..', import.meta.url));
    const ends: unknown[] = [];
    while (ends.at(-1) !== 0 && ends.length < STARTS_MAX) {
      const machine = spawn(process.execPath, ['--input-type=module', '--eval', PROGRAM], {
        cwd,
        env,
        stdio: 'ignore',
      });
      const [code, signal] = await once(machine, 'exit');
      ends.push(code ?? signal);
    }
    expect(new Set(ends)).toEqual(new Set(['SIGKILL', 0]));
    expect(await outbox.deadLetters()).toMatchObject([{ body: KILLER }]);
    const { rows } = await pool.query('select distinct body from taken order by body');
    expect(rows.map(({ body }) => body)).toEqual(bodies.filter((body) => body !== KILLER));
  }, 240_000);
});
