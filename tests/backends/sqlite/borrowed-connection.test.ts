/** Quorate works on the connection that the application passes. */
import { statSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { sqlite } from '@quorate/engines/sqlite';
import { describe, expect, test, vi } from 'vitest';
import { column, connect, newPath, openApplication } from './database.fixture.ts';

const HOUR_MS = 3_600_000;
const WAIT = { timeout: 30_000, interval: 5 };

describe("SQLite on the application's connection", () => {
  test('a worker fails no deferred transaction that reads, awaits and writes', async () => {
    const { db, shared } = await openApplication();
    db.exec('create table users (name)');
    const mail = shared.queue<number>('mail');
    const sent: number[] = [];
    mail.work(({ data }) => sleep(3).then(() => void sent.push(data)), { concurrentMax: 1, pollMs: HOUR_MS });
    for (let n = 0; n < 10; n++) {
      db.exec('begin; select * from users');
      await sleep(5);
      db.exec(`insert into users values (${n})`);
      shared.within(db).add(mail, n);
      db.exec('commit');
      await sleep(2);
    }
    await vi.waitFor(() => expect(sent).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9]), WAIT);
  });

  test('neither a read nor a worker sees a job that is not committed', async () => {
    const { db, shared } = await openApplication();
    const mail = shared.queue('mail');
    const sent: unknown[] = [];
    mail.work(({ data }) => void sent.push(data), { pollMs: 1 });
    db.exec('begin');
    const reading = mail.get(shared.within(db).add(mail, 'rolled back'));
    await sleep(30);
    db.exec('rollback');
    await mail.result(await mail.add('kept'));
    expect({ read: await reading, sent }).toEqual({ read: undefined, sent: ['kept'] });
  });

  test('every call that takes a tx can be awaited inside the transaction', async () => {
    const { db, shared } = await openApplication(newPath(), { busyTimeoutMs: 200 });
    const held = await shared.lock('a').acquire();
    const payments = shared.workflow('payments', (wf) => wf.receive('paid'));
    db.exec('begin');
    await held.guard(db);
    await shared.queue('mail').add(1, { tx: db, dedupeKey: 'a' });
    await shared.outbox().send(db, { key: 'a', body: 1 });
    await shared.stream('orders').append([{ key: 'a', body: 1 }], { tx: db });
    await payments.start('a', undefined, { tx: db });
    await payments.signal('a', 'paid', 20, { tx: db });
    db.exec('commit');
    await held.release();
    payments.work();
    expect(await payments.result('a')).toBe(20);
  });

  test("a read waits for the application's iterator, whose snapshot is outdated", async () => {
    const { path, db, shared } = await openApplication();
    await using other = sqlite(path);
    const tables = db.prepare('select name from sqlite_master') as unknown as { iterate(): Iterator<unknown> };
    const rows = tables.iterate();
    rows.next();
    const reading = shared.queue('a').get(await other.queue('a').add(1));
    await sleep(20);
    rows.return!();
    expect((await reading)?.state).toBe('waiting');
  });

  test("the application's unfinished write is not rolled back", async () => {
    const { db, shared } = await openApplication();
    db.exec('create table users (name)');
    const insert = db.prepare('insert into users values (1), (2) returning name');
    const rows = (insert as unknown as { iterate(): IterableIterator<unknown> }).iterate();
    rows.next();
    const calls = Promise.all([shared.queue('a').add(1), shared.queue('a').counts()]);
    await sleep(20);
    expect([...rows]).toHaveLength(1);
    await calls;
    expect(column(db, 'select name from users')).toEqual([1, 2]);
  });

  test('background writes are fully synced, and leave the settings as they were', async () => {
    const { db, shared } = await openApplication();
    db.exec(`pragma synchronous = off; pragma trusted_schema = on; create table levels (level);
      create temp trigger note after insert on quorate_job
      begin insert into levels select synchronous from pragma_synchronous; end`);
    await shared.queue('a').add(1);
    await shared.queue('a').counts();
    expect({
      during: column(db, 'select level from levels'),
      after: [...column(db, 'pragma synchronous'), ...column(db, 'pragma busy_timeout')],
    }).toEqual({ during: [2], after: [0, 5000] });
  });

  test("synchronous: 'normal' applies to Quorate's writes, but not to those of a callback", async () => {
    const { db, shared } = await openApplication(newPath(), { synchronous: 'normal' });
    db.exec(`pragma synchronous = full; pragma trusted_schema = on; create table levels (level);
      create temp trigger note after insert on quorate_job
      begin insert into levels select synchronous from pragma_synchronous; end`);
    await shared.queue('a').add(1);
    await shared.transaction(() => shared.within(db).add(shared.queue('a'), 2));
    expect([...column(db, 'select level from levels'), ...column(db, 'pragma synchronous')]).toEqual([1, 2, 2]);
  });

  test('a second coordinator on the connection wakes the workers of the first', async () => {
    const { db, shared } = await openApplication();
    await using second = sqlite(db);
    shared.queue('a').work(() => 'done', { pollMs: HOUR_MS });
    await sleep(50);
    expect(await second.queue('a').result(await second.queue('a').add(1), { waitMaxMs: 10_000 })).toBe('done');
  });

  test('close() leaves the connection open, and ends even if that was closed first', async () => {
    const db = connect(newPath());
    const [first, second] = [sqlite(db), sqlite(db, { onWarning() {} })];
    await first.prepare();
    await first.close();
    await second.queue('a').add(1);
    second.queue('b').work(() => {});
    db.close();
    await expect(second.queue('a').add(1)).rejects.toThrow('await shared.close() before');
    await second.close();
  });

  test('vacuum returns the space of deleted rows while a worker runs', async () => {
    const { path, db, shared } = await openApplication();
    const { records } = shared.backend;
    const queue = shared.queue('a');
    queue.work(() => 'done');
    db.exec('create table files as select zeroblob(5000000); drop table files');
    await records.put('a', Uint8Array.of(1), 0n);
    db.exec('vacuum; pragma wal_checkpoint(truncate)');
    expect(statSync(path).size + statSync(`${path}-wal`).size).toBeLessThan(1_000_000);
    expect((await records.get('a'))?.value).toEqual(Uint8Array.of(1));
    expect(await queue.result(await queue.add(1))).toBe('done');
  });
});
