import { type MysqlClient, mysql } from '@quorate/engines/mysql';
import type { Env } from '@quorate/env';
import { createPool as createPromisePool } from 'mysql2/promise';
import type { MysqlServer } from '../../servers/mysql-server.fixture.ts';
import { testConformance } from '../suites/conformance.fixture.ts';

const settings = (port: number) => ({ host: '127.0.0.1', port, user: 'root', connectionLimit: 2 });

export function prepareOn(server: MysqlServer, database: string): Promise<void> {
  const pool = createPromisePool(settings(server.port));
  return mysql(pool, { database })
    .prepare()
    .finally(() => pool.end());
}

/** Defines the tests of the whole conformance suite. The server exists only once the tests run. */
export function testMysqlConformance(env: Env, server: () => MysqlServer): void {
  const prepared = new Map<string, Promise<void>>();

  testConformance<MysqlClient>({
    env,
    ttlMs: 2000,
    sharesPrefix: true,
    server,
    async open(port, database, env) {
      if (!prepared.has(database)) prepared.set(database, prepareOn(server(), database));
      await prepared.get(database);
      const pool = createPromisePool(settings(port));
      return {
        shared: mysql(pool, { database, env }),
        async transaction(work) {
          const connection = await pool.getConnection();
          try {
            await connection.beginTransaction();
            await work(connection);
            await connection.commit();
          } catch (error) {
            await connection.rollback();
            throw error;
          } finally {
            connection.release();
          }
        },
        close: () => pool.end(),
      };
    },
    async outdate(database, name) {
      const pool = createPromisePool(settings(server().port));
      const [lease, fence] = ['lease', 'fence'].map((table) => `\`${database}\`.quorate_${table}`);
      await pool.query(`update ${fence} set token = token - 7200000000 where name = ?`, [Buffer.from(name)]);
      // Adding a name triggers the cleanup of the names that sort after it.
      await mysql(pool, { database })
        .lock(`! ${Math.random()}`)
        .run(() => {});
      const isThere = async (): Promise<boolean> =>
        ((await pool.query(`select 1 from ${lease} where name = ?`, [Buffer.from(name)]))[0] as unknown[]).length > 0;
      while (await isThere());
      await pool.end();
    },
    restart: {
      leases: 'kept',
      async now() {
        await server().kill();
        await server().begin();
      },
    },
  });
}
