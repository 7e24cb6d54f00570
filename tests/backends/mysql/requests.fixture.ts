import { mysql } from '@quorate/engines/mysql';
import { createPool, type RowDataPacket } from 'mysql2/promise';
import { onTestFinished } from 'vitest';
import { testRequestTransactions } from '../idempotency/transaction.fixture.ts';

export function testRequestsOnMysql(port: () => number): void {
  testRequestTransactions(async () => {
    const settings = { host: '127.0.0.1', port: port(), user: 'root', connectionLimit: 5 };
    const admin = createPool(settings);
    await mysql(admin, { database: 'requests' }).prepare();
    await admin.query('create table if not exists requests.payments (id int)');
    await admin.query('delete from requests.payments');
    const pool = createPool({ ...settings, database: 'requests' });
    onTestFinished(async () => void (await Promise.all([pool.end(), admin.end()])));
    return {
      shared: mysql(pool, { onWarning() {} }) as never,
      count: async () => (await admin.query<RowDataPacket[]>('select id from requests.payments'))[0].length,
      disconnect: 'kill connection_id()',
    };
  });
}
