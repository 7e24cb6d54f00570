import { mysql } from '@quorate/engines/mysql';
import { createConnection, createPool, type RowDataPacket } from 'mysql2/promise';
import { beforeAll } from 'vitest';
import { testBusyPool } from '../suites/busy-pool.fixture.ts';

export function testPool(port: () => number): void {
  const settings = (user: string) => ({ host: '127.0.0.1', port: port(), user, multipleStatements: true });
  beforeAll(async () => {
    const admin = await createConnection(settings('root'));
    await admin.query(`create database busy; create table busy.gate (i int primary key); insert into busy.gate values (1);
      create user busy; grant all on busy.* to busy`);
    await admin.end();
  });

  testBusyPool('mysql2', {
    seesQueue: true,
    async block() {
      const admin = await createConnection(settings('root'));
      await admin.query('begin; select i from busy.gate for update');
      return () => admin.end();
    },
    async killIdleSessions() {
      const admin = await createConnection(settings('root'));
      const idle = `select id from information_schema.processlist where user = 'busy' and command = 'Sleep'`;
      for (const { id } of (await admin.query<RowDataPacket[]>(idle))[0])
        await admin.query(`kill ${id}`).catch(() => {});
      await admin.end();
    },
    open(connectionLimit, onWarning) {
      const pool = createPool({ ...settings('busy'), database: 'busy', connectionLimit });
      return {
        shared: mysql(pool, { onWarning }) as never,
        blocked: () => pool.query('select i from gate lock in share mode'),
        query: () => pool.query('do sleep(0.002)'),
        async transaction(work) {
          const tx = await pool.getConnection();
          await tx.beginTransaction();
          return work(tx as never).finally(() => tx.commit().finally(() => tx.release()));
        },
        end: () => pool.end(),
      };
    },
  });
}
