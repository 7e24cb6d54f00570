import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { postgres } from '@quorate/engines/postgres';
import { createNodeEnv } from '@quorate/env/node';
import { Instant } from '@quorate/patterns/base';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { PgBouncer, pgbouncerProgram } from '../../servers/pgbouncer.fixture.ts';
import { PostgresServer, postgresInstallations } from '../../servers/postgres-server.fixture.ts';
import { TESTS_ALL_VARIANTS } from '../../servers/variants.fixture.ts';
import { drivers, testPostgresConformance } from './conformance.fixture.ts';

// If several versions are installed, use a different one from the tests without a pooler.
const programs = postgresInstallations().at(-1);
const path = pgbouncerProgram();
if (programs === undefined || path === undefined)
  console.log('skipped: PostgreSQL or PgBouncer is not installed (Debian: postgresql, pgbouncer)');

describe.skipIf(programs === undefined || path === undefined)('PgBouncer in transaction mode', () => {
  const env = createNodeEnv({ log: { level: 'silent' } });
  let server: PostgresServer;
  let pooler: PgBouncer;
  beforeAll(async () => {
    console.log(execFileSync(join(programs!, 'postgres'), ['--version'], { encoding: 'utf8' }));
    server = await PostgresServer.start(programs!, ['max_connections=200']);
    pooler = await PgBouncer.start(path!, server);
  });
  afterAll(async () => {
    await pooler?.stop();
    await server?.stop();
    env[Symbol.dispose]();
  });

  if (TESTS_ALL_VARIANTS)
    testPostgresConformance({
      env,
      driver: drivers['pg']!,
      schema: 'pooled',
      server: () => server,
      endpoint: () => pooler,
    });

  describe('prepared statements', () => {
    const poolOn = ({ port }: { readonly port: number }, max: number): pg.Pool => {
      const pool = new pg.Pool({ host: '127.0.0.1', port, user: 'postgres', max });
      onTestFinished(() => pool.end());
      return pool;
    };
    const preparedIn = async (pool: pg.Pool, schema: string): Promise<string> => {
      const { rows } = await pool.query('select statement from pg_prepared_statements');
      return rows.flatMap(({ statement }) => (statement.includes(schema) ? [statement] : [])).join('\n');
    };
    /** Returns a coordinator behind a pooler that passes the check, because it reports the server's process ID. */
    const disguised = async (schema: string) => {
      const pool = poolOn(pooler, 1);
      const connection = await pool.connect();
      const { rows } = await connection.query('select pg_backend_pid() as pid');
      Object.assign(connection, { processID: rows[0].pid }).release();
      const shared = postgres(pool, { schema });
      await shared.backend.prepare!();
      const errors: string[] = [];
      connection.connection.on('errorMessage', ({ code }) => errors.push(code));
      const append = (position: bigint) => shared.backend.logs.append('log', position, Uint8Array.of(1));
      return { append, errors };
    };

    test.each([
      ['direct', true],
      ['indirect', false],
    ])('%s: locks, records and rate limits use them only without a pooler', async (schema, isDirect) => {
      const pool = poolOn(isDirect ? server : pooler, 1);
      const shared = postgres(pool, { schema });
      await shared.prepare();
      await shared.lock('a').run(() => shared.limit('a', { perSecond: 1 }).acquire());
      await shared.backend.records.get('a');
      const statements = await preparedIn(pool, schema);
      for (const table of ['lease', 'record', 'meter']) expect(statements.includes(`quorate_${table}`)).toBe(isDirect);
    });

    test('a transaction of the application uses none', async () => {
      const pool = poolOn(server, 1);
      const shared = postgres(pool, { schema: 'inside' });
      await shared.backend.prepare!();
      await shared.transaction((tx) => shared.backend.joined!.records(tx).get('a'));
      await pool.query('begin');
      await shared.backend.records.get('a');
      await pool.query('commit');
      expect(await preparedIn(pool, 'inside')).toBe('');
    });

    test('a write is applied once if an undetected pooler sends it to a session without its statement', async () => {
      const { append, errors } = await disguised('missing');
      await append(0n);
      // The pooler hands out the session that was used last, so this transaction occupies the one with the statements.
      const other = poolOn(pooler, 1);
      await other.query('begin');
      const stored = [await append(1n), await append(2n)];
      await other.query('commit');
      expect({ stored, errors }).toEqual({ stored: [true, true], errors: ['26000'] });
    });

    test('a write is applied once if an undetected pooler sends it to a session that another client has used', async () => {
      const [first, second] = [await disguised('duplicate'), await disguised('duplicate')];
      const stored = [await first.append(0n), await second.append(1n), await second.append(2n)];
      expect({ stored, errors: second.errors }).toEqual({ stored: [true, true, true], errors: ['42P05'] });
    });

    test('a plan for an almost empty table is replaced after the table has grown', async () => {
      const pool = poolOn(server, 1);
      // By this clock, every statement takes `stepMs`.
      let [now, stepMs] = [0, 0];
      const monotonic = (): Instant => {
        now += stepMs;
        return Instant.of(now);
      };
      const clock = { monotonic, wall: () => env.clock.wall() };
      const shared = postgres(pool, { schema: 'growing', env: { clock, timers: env.timers, random: env.random } });
      await shared.backend.prepare!();
      const insert = `insert into growing.quorate_record (key, value, rev) select n, '', 1 from generate_series($1::int, $2::int) n`;
      await pool.query(insert, [0, 0]);
      await pool.query(
        'alter table growing.quorate_record set (autovacuum_enabled = off); analyze growing.quorate_record',
      );
      const planAfter = async (reads: number): Promise<string> => {
        for (let i = 0; i < reads; i++) await shared.backend.records.get('0');
        const { rows } = await pool.query('select name from pg_prepared_statements');
        return JSON.stringify((await pool.query(`explain execute ${rows[0].name}('0')`)).rows);
      };
      await planAfter(10);
      await pool.query(insert, [1, 5000]);
      expect(await planAfter(10)).toContain('Seq Scan');
      stepMs = 600;
      expect(await planAfter(3)).toContain('Index Scan');
    });

    test('only a batch discards plans because of their age', async () => {
      const pool = poolOn(server, 1);
      let now = 0;
      const clock = { monotonic: () => Instant.of(now), wall: () => env.clock.wall() };
      const shared = postgres(pool, { schema: 'aging', env: { clock, timers: env.timers, random: env.random } });
      await shared.backend.prepare!();
      const connection = await pool.connect();
      const sent = vi.spyOn(connection, 'query');
      connection.release();
      const discardsAfter = async (count: number): Promise<number> => {
        await shared.backend.queues!.get(
          'q',
          Array.from({ length: count }, (_, id) => String(id)),
        );
        return sent.mock.calls.filter(([text]) => text === 'discard plans').length;
      };
      expect(await discardsAfter(50)).toBe(0);
      now += 1500;
      expect([await discardsAfter(10), await discardsAfter(50), await discardsAfter(50)]).toEqual([0, 1, 1]);
    });
  });

  test('postgres.js gets all responses when pipelining is disabled', async () => {
    const { client, close } = drivers['postgres.js']!.open(pooler.port, { max_pipeline: 1 });
    const shared = postgres(client, { schema: 'one by one' });
    await shared.prepare();
    const numbers = Array.from({ length: 100 }, (_, i) => i);
    const work = (i: number): Promise<number> => shared.lock(`x${i}`).run(() => shared.once(`x${i}`, () => i));
    expect(await Promise.all(numbers.map(work))).toEqual(numbers);
    await close();
  });
});
