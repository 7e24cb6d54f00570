import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { postgres } from '@quorate/engines/postgres';
import { createNodeEnv } from '@quorate/env/node';
import postgresJs3 from 'postgres-3';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { PgBouncer, pgbouncerProgram } from './pgbouncer.fixture.ts';
import { drivers, testPostgresConformance } from './postgres-conformance.fixture.ts';
import { PostgresServer, postgresInstallations } from './postgres-server.fixture.ts';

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

  testPostgresConformance({
    env,
    driver: drivers['pg']!,
    schema: 'pooled',
    server: () => server,
    endpoint: () => pooler,
  });

  test('with postgres.js 3, results that once acknowledges are stored, and a pipeline that would lose writes is rejected', async () => {
    const settings = { host: '127.0.0.1', port: pooler.port, user: 'postgres', database: 'postgres', onnotice() {} };
    const sql = postgresJs3(settings);
    const shared = postgres(sql, { schema: 'three' });
    await shared.prepare();
    const ask = async (caller: number): Promise<void> => {
      for (let i = 0; i < 20; i++) await shared.once(`${caller} ${i}`, () => i);
    };
    await Promise.all([0, 1, 2, 3].map(ask));
    expect(await sql.unsafe('select from three.quorate_record')).toHaveLength(80);
    await sql.end();
    await expect(
      postgres(postgresJs3(Object.assign(settings, { max_pipeline: 1 }))).once('x', () => 1),
    ).rejects.toThrow('postgres.js 4');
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
