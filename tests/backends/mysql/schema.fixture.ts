import { readFileSync } from 'node:fs';
import type { Warning } from '@quorate/engines';
import { mysql } from '@quorate/engines/mysql';
import { createPool, type Pool, type RowDataPacket } from 'mysql2/promise';
import { describe, expect, onTestFinished, test, vi } from 'vitest';

const RELEASED_SCHEMA = readFileSync(
  new URL('../../compatibility/samples/schemas/mysql-v1.sql', import.meta.url),
  'utf8',
);

export function testSchema(port: () => number): void {
  function connect(user: string, database?: string): Pool {
    const pool = createPool({
      host: '127.0.0.1',
      port: port(),
      user,
      multipleStatements: true,
      ...(database && { database }),
    });
    onTestFinished(() => pool.end());
    return pool;
  }

  async function createReleased(database: string): Promise<Pool> {
    await connect('root').query(`create database ${database}`);
    const owner = connect('root', database);
    await owner.query(RELEASED_SCHEMA);
    return owner;
  }

  describe('schema', () => {
    test('released tables are upgraded in place by concurrent calls of prepare', async () => {
      const owner = await createReleased('upgraded');
      const shared = mysql(owner);
      expect(await shared.once('order', () => 'before')).toBe('before');
      await Promise.all([1, 2, 3, 4].map(() => mysql(owner).prepare()));
      const [rows] = await owner.query<RowDataPacket[]>('select version from quorate_migration order by 1');
      expect(rows.length).toBeGreaterThan(1);
      expect(rows).toEqual(rows.map((_, index) => ({ version: index + 1 })));
      // Rerunning the migration does not wait for a key in progress.
      await shared.once('running', () => owner.query(shared.migration).then(() => 'done'));
      expect(await shared.once('order', () => 'after')).toBe('before');
    });

    test('prepare refuses the version of a later release', async () => {
      const owner = await createReleased('later');
      await mysql(owner).prepare();
      await owner.query('insert into quorate_migration (version) values (1000)');
      await expect(mysql(owner).prepare()).rejects.toMatchObject({ code: 'unsupported' });
      await expect(mysql(owner).queue('unprepared').add(1)).rejects.toMatchObject({ code: 'unsupported' });
    });

    test('a user without DDL privileges is told what is missing, and can use the features that have their tables', async () => {
      const owner = await createReleased('restricted');
      await owner.query('create user limited; grant select, insert, update, delete on restricted.* to limited');
      const codes: string[] = [];
      const shared = mysql(connect('limited', 'restricted'), { onWarning: ({ code }) => codes.push(code) });
      await expect(shared.prepare()).rejects.toThrow(/missing or outdated: .*table quorate_expiry/);
      expect(await shared.lock('x').run(() => shared.once('x', () => 'done'))).toBe('done');
      const cache = shared.cache('prices', () => 1, { freshMs: 60_000 });
      expect(await cache.get('a')).toBe(1);
      await cache.invalidate('a');
      await vi.waitUntil(() => codes.includes('QUORATE_SCHEMA'), { timeout: 20_000 });
      const expiring = () => shared.once('y', async (tx) => void (await tx.query('do 1')), { keepMs: 60_000 });
      await expect(expiring()).rejects.toMatchObject({
        reason: 'schema-outdated',
        message: expect.stringContaining('shared.migration'),
      });
      await owner.query(shared.migration);
      await shared.prepare();
      expect(await shared.once('z', () => 'done', { keepMs: 60_000 })).toBe('done');
      await shared.close();
    });

    test('prepare names the privileges that a user lacks, and restores an index', async () => {
      const owner = await createReleased('granted');
      await mysql(owner).prepare();
      await owner.query('create user partial; grant select, insert on granted.* to partial');
      const prepare = () => mysql(connect('partial', 'granted')).prepare();
      await expect(prepare()).rejects.toThrow('privilege update on quorate_');
      await owner.query('grant update on granted.* to partial');
      await expect(prepare()).rejects.toThrow('privilege delete on quorate_lease');
      await owner.query('grant delete on granted.* to partial; drop index by_line on quorate_queue_job');
      await expect(prepare()).rejects.toThrow('index by_line of quorate_queue_job');
      await mysql(owner).prepare();
      await prepare();
    });

    test('released tables are upgraded under sql_safe_updates and short timeouts, after a transaction has ended', async () => {
      const owner = await createReleased('impatient');
      await mysql(owner).prepare();
      await owner.query('delete from quorate_migration where version >= 9; drop index by_line on quorate_queue_job');
      const pool = connect('root', 'impatient');
      pool.pool.on('connection', (connection) =>
        connection.query('set sql_safe_updates = 1, lock_wait_timeout = 1 /*M! , max_statement_time = 0.9 */'),
      );
      const tx = await owner.getConnection();
      await tx.query('begin; select 1 from quorate_queue_job');
      const messages: string[] = [];
      const onWarning = ({ code, message }: Warning): void => {
        if (code === 'QUORATE_MIGRATION' && messages.push(message) === 1) setTimeout(() => tx.query('commit'), 300);
      };
      await mysql(pool, { onWarning }).prepare();
      expect(messages[0]).toContain('index by_line');
      tx.release();
    });

    test('during a backup, prepare leaves a table usable, and afterwards its connection as it was', async () => {
      const owner = await createReleased('backed_up');
      await mysql(owner).prepare();
      await owner.query('drop index by_line on quorate_queue_job');
      const [backup, reader] = [await owner.getConnection(), await owner.getConnection()];
      await backup.query('begin; select 1 from quorate_queue_job');
      await reader.query('set lock_wait_timeout = 2');
      const pool = connect('root', 'backed_up');
      pool.pool.on('connection', (connection) => connection.query('set lock_wait_timeout = 77'));
      const prepared = mysql(pool, { onWarning() {} }).prepare();
      for (const until = Date.now() + 3000; Date.now() < until;)
        await reader.query('select sleep(0.02), count(*) from quorate_queue_job');
      await Promise.all([backup.query('commit'), prepared]);
      expect((await pool.query('select @@lock_wait_timeout as seconds'))[0]).toEqual([{ seconds: 77 }]);
      backup.release();
      reader.release();
    });

    test('expired records are deleted together with their expiry rows, and a rewrite can keep its expiry', async () => {
      const owner = await createReleased('expiring');
      const shared = mysql(owner);
      await shared.prepare();
      const { records } = shared.backend;
      const value = Uint8Array.of(1);
      for (const key of ['kept', 'rewritten']) {
        const { revision } = await records.put(key, value, 0n);
        await records.expire!(key, 3_600_000);
        await records.put(key, value, revision, undefined, key === 'kept' ? 'kept' : undefined);
      }
      await records.expire!('never written', 3_600_000);
      await owner.query('update quorate_expiry set until = 0');
      const names = async (table: string) =>
        (await owner.query<RowDataPacket[]>(`select name from ${table} order by 1`))[0].map(({ name }) => `${name}`);
      while ((await names('quorate_expiry')).join() !== 'other') await records.expire!('other', 3_600_000);
      expect(await names('quorate_record')).toEqual(['rewritten']);
    });
  });
}
