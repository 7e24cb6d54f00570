import { postgres } from '@quorate/engines/postgres';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { PostgresServer, postgresPrograms } from '../../servers/postgres-server.fixture.ts';
import { RedisServer, redisPrograms } from '../../servers/redis-server.fixture.ts';
import { type LockName, pauseHolders } from './paused-holders.fixture.ts';

const programs = postgresPrograms();
const [redisProgram] = redisPrograms();
if (programs === undefined || redisProgram === undefined)
  console.log('skipped: PostgreSQL or Redis is not installed (Debian: postgresql, redis-server)');

const ROUNDS = 200;

describe.skipIf(programs === undefined || redisProgram === undefined)(`${ROUNDS} paused holders`, () => {
  let server: PostgresServer;
  let redis: RedisServer;
  beforeAll(async () => {
    server = await PostgresServer.start(programs!, ['track_commit_timestamp=on', 'max_connections=300']);
    redis = await RedisServer.start(redisProgram!);
    const pool = new pg.Pool({ host: server.host, port: server.port, user: 'postgres' });
    await postgres(pool).prepare();
    await pool.end();
  });
  afterAll(async () => {
    await redis?.stop();
    await server?.stop();
  });

  test.each<[LockName, (stale: number) => boolean]>([
    ['quorate', (stale) => stale === 0],
    // The results of the other two locks are printed, not asserted.
    ['redlock', () => true],
    ['pg_advisory_lock', () => true],
  ])('%s', async (lock, isRight) => {
    const options = {
      postgres: { host: server.host, port: server.port },
      redisPort: redis.port,
      ttlMs: 1000,
      lanes: 8,
    };
    const { takenOver, stale } = await pauseHolders(lock, { ...options, rounds: ROUNDS });
    console.log(`${lock}: ${takenOver} of ${ROUNDS} were replaced while paused, ${stale} made a stale write`);
    expect(isRight(stale)).toBe(true);
  });
});
