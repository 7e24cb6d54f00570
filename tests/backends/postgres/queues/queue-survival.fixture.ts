import { postgres } from '@quorate/engines/postgres';
import pg from 'pg';
import { expect, onTestFinished } from 'vitest';
import type { PostgresServer } from '../../../servers/postgres-server.fixture.ts';
import { type Payload, runWithFaults, type SurvivalOptions } from '../../crashes/queue-survival.fixture.ts';

/** Also checks that each transactional job has taken effect exactly once, and in the order of its key. */
export async function surviveOnPostgres(
  server: PostgresServer,
  size: Pick<SurvivalOptions, 'jobs' | 'keys' | 'isTransactional'>,
): Promise<void> {
  const address = { host: server.host, port: server.port, user: 'postgres' };
  const pool = new pg.Pool(address).on('error', () => {});
  const shared = postgres(pool, { onWarning() {} });
  onTestFinished(() => shared.close().then(() => pool.end()));
  await shared.prepare();
  await pool.query('create table effects (seq serial, key text, number int)');
  await runWithFaults({
    ...size,
    queue: shared.queue<Payload>('survival'),
    connect: `
      import pg from 'pg';
      import { postgres } from '@quorate/engines/postgres';
      const shared = postgres(new pg.Pool(${JSON.stringify(address)}).on('error', () => {}), { onWarning() {} });`,
    async restartDatabase() {
      // An immediate shutdown, which is followed by crash recovery.
      await server.kill('SIGQUIT');
      await server.begin();
    },
  });
  const { rows } = await pool.query<{ number: number }>('select number from effects order by number % $1, seq', [
    size.keys,
  ]);
  const expected = [...Array(size.jobs).keys()].filter(size.isTransactional);
  expect(rows.map(({ number }) => number)).toEqual(expected.sort((a, b) => (a % size.keys) - (b % size.keys)));
}
