/** The stall that would block all claims. stalls.long.test.ts stalls every feature on every server. */
import type pg from 'pg';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { PostgresServer, postgresPrograms } from '../../servers/postgres-server.fixture.ts';
import { openPostgres, PATHS, stallEachRequest } from './stalls.fixture.ts';

/** Makes claims return their jobs whatever their size, so that they keep the marker of batches locked meanwhile. */
function withoutResponseLimit(pool: pg.Pool): pg.Pool {
  const unlimited = (text: string): string => text.replaceAll('<= 16384 then', '>= 0 then');
  return pool.on('connect', (client) => {
    const query = client.query.bind(client) as (...args: unknown[]) => unknown;
    const send = (statement: string | { text: string }, ...rest: unknown[]) =>
      query(
        typeof statement === 'string' ? unlimited(statement) : { ...statement, text: unlimited(statement.text) },
        ...rest,
      );
    Object.assign(client, { query: send });
  });
}

describe.skipIf(postgresPrograms() === undefined)('a worker on PostgreSQL that stops reading', () => {
  let postgres: PostgresServer;
  beforeAll(async () => {
    postgres = await PostgresServer.start(postgresPrograms()!, ['max_connections=300']);
  });
  afterAll(() => postgres.stop());
  const server = { address: () => ({ path: postgres.socketPath }), open: openPostgres };
  const trial = { server, path: PATHS['plain jobs']!, kind: 'reads' } as const;

  test('delays no other worker, at whichever request it stops', async () => {
    expect(await stallEachRequest(trial, 6)).toBeGreaterThan(2);
  });

  test('blocks the others if its claim returns large jobs', async () => {
    const openStalling = (port: number) => openPostgres(port, withoutResponseLimit);
    await expect(stallEachRequest({ ...trial, openStalling, patienceMs: 5000 }, 6)).rejects.toThrow(/no progress/);
  });
});
