import { mysqlCellStore } from '@quorate/services/cells';
import { createPool, type Pool } from 'mysql2/promise';
import { afterAll, beforeAll, describe } from 'vitest';
import { mysqlOrSkipped } from '../../servers/installed.fixture.ts';
import { MysqlServer } from '../../servers/mysql-server.fixture.ts';
import { storeCases } from './stores.fixture.ts';

describe.each(mysqlOrSkipped().map((program) => [program.name, program] as const))('%s', (_name, program) => {
  let server: MysqlServer;
  let pool: Pool;
  beforeAll(async () => {
    server = await MysqlServer.start(program);
    const address = { host: server.host, port: server.port, user: 'root' };
    const admin = createPool(address);
    await admin.query('create database shop');
    await admin.end();
    pool = createPool({ ...address, database: 'shop' });
  });
  afterAll(async () => {
    await pool?.end();
    await server?.stop();
  });

  storeCases('mysql', () => ({
    pool,
    storeIn: (table) => mysqlCellStore(pool, { table }),
    async transaction(work) {
      const tx = await pool.getConnection();
      await tx.beginTransaction();
      await work(tx, (sql) => tx.query(sql)).finally(() => tx.rollback().finally(() => tx.release()));
    },
  }));
});
