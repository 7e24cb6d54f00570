import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Coordinator } from '@quorate/engines';
import { postgres } from '@quorate/engines/postgres';
import { redis } from '@quorate/engines/redis';
import { Redis } from 'ioredis';
import pg from 'pg';
import { describe, onTestFinished, test } from 'vitest';
import { expectNoPlainText } from '../../contract/plain-text.fixture.ts';
import { realEnv, type Site } from '../../contract/trial.fixture.ts';
import { PostgresServer, postgresPrograms } from './postgres-server.fixture.ts';
import { RedisServer, redisPrograms } from './redis-server.fixture.ts';

const QUIET = { onWarning: () => {}, handleSignals: false };

const siteOf = <Tx>(open: () => Coordinator<Tx>): Site => ({
  env: realEnv,
  connect: () => ({ backend: open().backend as never }),
});

describe('with a codec, a dump contains no value and no error in plain text', () => {
  test.skipIf(postgresPrograms() === undefined)('PostgreSQL', async () => {
    const server = await PostgresServer.start(postgresPrograms()!);
    const { host, port } = server;
    const pool = new pg.Pool({ host, port, user: 'postgres', max: 60 }).on('error', () => {});
    onTestFinished(() => pool.end().finally(() => server.stop()));
    await postgres(pool, QUIET).prepare();
    const dump = async (): Promise<Buffer> => {
      const flags = ['--host', host, '--port', String(port), '--username', 'postgres', '--data-only'];
      const options = { encoding: 'buffer', maxBuffer: 2 ** 26 } as const;
      return (await promisify(execFile)(join(postgresPrograms()!, 'pg_dump'), flags, options)).stdout;
    };
    await expectNoPlainText(
      siteOf(() => postgres(pool, QUIET)),
      [],
      dump,
    );
  });

  test.skipIf(redisPrograms().length === 0)('Redis', async () => {
    const server = await RedisServer.start(redisPrograms()[0]!);
    const client = new Redis({ host: server.host, port: server.port });
    onTestFinished(async () => {
      client.disconnect();
      await server.stop();
    });
    const dump = async (): Promise<Buffer> => {
      await client.config('SET', 'rdbcompression', 'no');
      const values = await Promise.all((await client.keys('*')).map((key) => client.dumpBuffer(key)));
      return Buffer.concat(values.filter((value) => value !== null));
    };
    await expectNoPlainText(
      siteOf(() => redis(client, QUIET)),
      ['outboxes'],
      dump,
    );
  });
});
