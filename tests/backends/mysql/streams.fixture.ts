import { setTimeout as delay } from 'node:timers/promises';
import { mysql } from '@quorate/engines/mysql';
import { createPool, type RowDataPacket } from 'mysql2/promise';
import { describe, expect, onTestFinished, test, vi } from 'vitest';

const ENTRIES = ['ann', 'bob'].map((key) => ({ key, body: '' }));

export function testPlainAppends(port: () => number): void {
  /** Returns a producer that knows an event of its stream. */
  async function open(name: string) {
    const pool = createPool({ host: '127.0.0.1', port: port(), user: 'root', connectionLimit: 5 });
    pool.pool.on('connection', (each) => void each.query("set sql_mode = ''"));
    const queries = vi.spyOn(pool, 'query');
    const shared = mysql(pool, { database: 'appends', onWarning() {} });
    await shared.prepare();
    const tx = await pool.getConnection();
    onTestFinished(async () => {
      tx.destroy();
      await shared.close();
      await pool.end();
    });
    const stream = shared.stream<string>(name, { timeoutMs: 5000 });
    for (let count = 0; count < 2; count++) {
      await stream.append(ENTRIES);
      await stream.status();
    }
    /** Returns the number of separate checks for versions that an append makes. */
    const append = async (): Promise<number> => {
      queries.mockClear();
      await stream.append(ENTRIES);
      return queries.mock.calls.filter(([query]) => /as versioned,/.test(Object(query).sql)).length;
    };
    return { pool, shared, stream, tx, append };
  }

  describe('an append to an unversioned stream', () => {
    test('takes one request, and does not wait for the transaction of another stream', async () => {
      const { shared, tx, append } = await open('alone');
      await tx.beginTransaction();
      await shared.stream('alone too', { versioned: true }).append(ENTRIES, { tx });
      // The first append after a pause checks the marks, and can meet that transaction's lock.
      await expect.poll(append, { interval: 1, timeout: 10_000 }).toBe(0);
    });

    test('takes one request after a pause too', async () => {
      const { append } = await open('paused');
      await delay(110);
      expect(await append()).toBe(0);
    });

    test.each(['free', 'locked'])(
      'finds the %s mark of a versioned first append that has committed late',
      async (how) => {
        const name = `late ${how}`;
        const { tx, stream, append } = await open(name);
        const table = 'appends.quorate_stream_mark';
        await tx.query(`insert into ${table} (stream, kind, name, version) values (?, 'key', 'cyd', 1)`, [name]);
        await tx.beginTransaction();
        if (how === 'locked')
          await tx.query(`select 1 from ${table} where stream = ? and kind = 'key' and name = 'cyd' for update`, [
            name,
          ]);
        await delay(110);
        await append();
        expect((await stream.browse()).events.map(({ version }) => version)).toEqual([0, 0, 0, 0, 1, 1]);
      },
    );

    test('does not wait for a paused process that has locked the earlier events', async () => {
      const { tx, append } = await open('locked');
      const table = 'appends.quorate_stream_event';
      const [rows] = await tx.query<RowDataPacket[]>(`select seq from ${table} where stream = 'locked'`);
      await tx.beginTransaction();
      for (const { seq } of rows) await tx.query(`select 1 from ${table} where seq = ? for update`, [seq]);
      expect(await append()).toBe(1);
    });

    test('gets versions if another process has just replaced the stream', async () => {
      const { pool, append } = await open('replaced');
      await using other = mysql(pool, { database: 'appends' });
      const accounts = other.stream('replaced', { versioned: true });
      await append();
      await other.stream('replaced').delete();
      await accounts.append(ENTRIES);
      await append();
      expect((await accounts.browse()).events.map(({ version }) => version)).toEqual([1, 1, 2, 2]);
    });

    test('gives all its events the same time', async () => {
      const { events } = await (await open('times')).stream.browse();
      expect(events[3]!.time).toEqual(events[2]!.time);
    });
  });
}
