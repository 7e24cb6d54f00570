import { once } from 'node:events';
import { postgres } from '@quorate/engines/postgres';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { PostgresServer, postgresPrograms } from '../../servers/postgres-server.fixture.ts';

describe.skipIf(postgresPrograms() === undefined)('the notification of a new job on PostgreSQL', () => {
  let server: PostgresServer;
  beforeAll(async () => {
    server = await PostgresServer.start(postgresPrograms()!);
  });
  afterAll(() => server.stop());

  /** `listener` is registered as a worker of the queue. `separate` has the statements that only notify. */
  async function open(name: string) {
    const address = { host: server.host, port: server.port, user: 'postgres' };
    const [pool, listener, separate] = [new pg.Pool(address), new pg.Client(address), [] as string[]];
    pool.on('connect', (client) => {
      const query = client.query.bind(client) as (...args: unknown[]) => unknown;
      const send = (statement: string | { text: string }, ...rest: unknown[]) => {
        const text = typeof statement === 'string' ? statement : statement.text;
        if (text.includes('select pg_notify')) separate.push(text);
        return query(statement, ...rest);
      };
      Object.assign(client, { query: send });
    });
    const shared = postgres(pool);
    onTestFinished(() => shared.close().then(() => Promise.all([pool.end(), listener.end()]).then(() => {})));
    await Promise.all([shared.prepare(), listener.connect()]);
    await listener.query('listen worker');
    await listener.query(`insert into quorate_queue_listener values ($1, 'worker', now() + interval '1 hour')`, [name]);
    return { shared, listener, separate };
  }

  test('is sent by the statement that adds it', async () => {
    const { shared, listener, separate } = await open('alone');
    await Promise.all([once(listener, 'notification'), shared.queue('alone').add(1)]);
    await shared.queue('without workers').add(1);
    expect(separate).toEqual([]);
  });

  test('follows the commit if another write is notifying, without waiting for that', async () => {
    const { shared, listener, separate } = await open('second');
    await listener.query(`select pg_advisory_lock(hashtextextended('quorate notify write', 0))`);
    await Promise.all([once(listener, 'notification'), shared.queue('second').add(1)]);
    expect(separate).toHaveLength(1);
  });
});
