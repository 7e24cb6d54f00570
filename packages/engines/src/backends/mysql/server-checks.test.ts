import { expect, test } from 'vitest';
import { type MysqlClient, mysql } from './index.ts';

function serverWith(name: string, value: string): MysqlClient {
  const query = async ({ sql }: { sql: string }) => [sql.startsWith('show') ? [{ name, value }] : [], []];
  return { query, getConnection: () => Promise.reject(new Error('not expected')) } as unknown as MysqlClient;
}

test.each([
  ['wsrep_on', 'ON'],
  ['group_replication_single_primary_mode', 'OFF'],
])('a server with %s %s is refused, also without prepare(), unless singleWriter is set', async (name, value) => {
  const shared = mysql(serverWith(name, value));
  await expect(shared.prepare()).rejects.toThrow('singleWriter');
  await expect(shared.locks()).rejects.toThrow('singleWriter');
  await expect(shared.once('k', () => expect.unreachable())).rejects.toThrow('singleWriter');
  expect(await mysql(serverWith(name, value), { singleWriter: true }).locks()).toEqual([]);
});

test.each([
  ['wsrep_on', 'OFF'],
  ['group_replication_single_primary_mode', 'ON'],
])('a server with %s %s is used', async (name, value) => {
  expect(await mysql(serverWith(name, value)).locks()).toEqual([]);
});

test('a group that forbids cascading foreign keys is refused once a queue is declared', async () => {
  const setting = 'group_replication_enforce_update_everywhere_checks';
  const shared = mysql(serverWith(setting, 'ON'), { singleWriter: true });
  shared.lock('report');
  // This server has no connections, so the migration fails.
  await expect(shared.prepare()).rejects.toThrow('the migration has failed');
  const queue = shared.queue('emails');
  expect(() => queue.work(() => {})).toThrow(setting);
  await expect(shared.prepare()).rejects.toThrow(setting);
});
