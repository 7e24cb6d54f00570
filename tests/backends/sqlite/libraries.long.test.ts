/**
 * Query builders and drivers from the directory in `QUORATE_SQLITE_LIBRARIES`, which `.ci/full sqlite_peers` installs.
 */
import { copyFileSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Coordinator } from '@quorate/engines';
import { type SqliteDatabase, sqlite } from '@quorate/engines/sqlite';
import { describe, expect, test, vi } from 'vitest';
import { column, newPath } from './database.fixture.ts';

const LIBRARIES = process.env['QUORATE_SQLITE_LIBRARIES'];
const load = createRequire(join(LIBRARIES ?? process.cwd(), 'package.json'));
const WAIT = { timeout: 30_000, interval: 5 };

type Query = (text: string) => Promise<unknown>;

interface Builder {
  readonly db: SqliteDatabase;
  transaction(work: (query: Query) => Promise<void>): Promise<void>;
  close(): Promise<void>;
}

/** Each gets the driver's connection as the manual says. */
const BUILDERS: Record<string, (path: string) => Promise<Builder>> = {
  async Kysely(path) {
    const { Kysely, SqliteDialect, sql } = load('kysely');
    const db = new (load('better-sqlite3'))(path);
    const kysely = new Kysely({ dialect: new SqliteDialect({ database: db }) });
    return {
      db,
      transaction: (work) => kysely.transaction().execute((t: unknown) => work((text) => sql.raw(text).execute(t))),
      close: () => kysely.destroy(),
    };
  },
  async Knex(filename) {
    const knex = load('knex')({ client: 'better-sqlite3', connection: { filename }, useNullAsDefault: true });
    const db = await knex.client.acquireConnection();
    await knex.client.releaseConnection(db);
    return {
      db,
      transaction: (work) => knex.transaction((t: { raw: Query }) => work((text) => t.raw(text))),
      close: () => knex.destroy(),
    };
  },
  async TypeORM(database) {
    const source = await new (load('typeorm').DataSource)({ type: 'better-sqlite3', database }).initialize();
    return {
      db: source.driver.databaseConnection,
      transaction: (work) => source.transaction((manager: { query: Query }) => work((text) => manager.query(text))),
      close: () => source.destroy(),
    };
  },
};

async function runJob(shared: Coordinator<SqliteDatabase>, data: string): Promise<unknown> {
  await shared.prepare();
  const queue = shared.queue('echo');
  queue.work((job) => job.data);
  const result = await queue.result(await queue.add(data));
  await shared.close();
  return result;
}

describe.skipIf(LIBRARIES === undefined)('SQLite with real libraries', () => {
  test.each(Object.keys(BUILDERS))('the transactions of %s succeed beside a worker, and carry jobs', async (name) => {
    const { db, transaction, close } = await BUILDERS[name]!(newPath());
    db.exec('create table users (id)');
    const shared = sqlite(db);
    await shared.prepare();
    const mail = shared.queue<number>('mail');
    const sent: number[] = [];
    mail.work(({ data }) => sleep(8).then(() => void sent.push(data)), { concurrentMax: 1 });
    const errors: string[] = [];
    for (let id = 0; id < 50; id++) {
      await transaction(async (query) => {
        await query('select * from users');
        await sleep(5);
        await query(`insert into users values (${id})`);
        shared.within(db).add(mail, id);
        if (id % 10 === 0) throw new Error('roll back');
      }).catch((error: Error) => errors.push(error.message));
      await sleep(2);
    }
    const users = column(db, 'select id from users');
    expect({ errors, users: users.length }).toEqual({ errors: Array(5).fill('roll back'), users: 45 });
    await vi.waitFor(() => expect(sent).toEqual(users), WAIT);
    await shared.close();
    await close();
  });

  test('a new file stays encrypted', async () => {
    const Encrypting = load('better-sqlite3-multiple-ciphers');
    const path = newPath();
    const open = () => {
      const db = new Encrypting(path);
      db.pragma("key = 'secret'");
      return db;
    };
    const db = open();
    expect(await runJob(sqlite(db), 'a private payload')).toBe('a private payload');
    const log = readFileSync(`${path}-wal`, 'latin1');
    db.close();
    expect(log + readFileSync(path, 'latin1')).not.toMatch(/SQLite format|quorate_job|a private payload/);
    const again = open();
    expect(column(again, 'select count(*) from quorate_job')).toEqual([1]);
    again.close();
  });

  test('backup() finishes without a restart while a queue is busy', async () => {
    const Database = load('better-sqlite3');
    const path = newPath();
    const db = new Database(path);
    db.exec('create table files as select zeroblob(20000000)');
    const shared = sqlite(db);
    await shared.prepare();
    const done: string[] = [];
    await shared.queue('a').addMany(Array(5000).fill({ data: 1 }));
    shared.queue('a').work(({ id }) => void done.push(id), { concurrentMax: 1 });
    let pagesLeft = Number.POSITIVE_INFINITY;
    const progress = ({ remainingPages }: { remainingPages: number }): number => {
      if (remainingPages > pagesLeft + 100) throw new Error('the backup has restarted');
      pagesLeft = remainingPages;
      return 20;
    };
    await db.backup(`${path}.copy`, { progress });
    expect(done.length).toBeGreaterThan(1);
    await shared.close();
    const copy = new Database(`${path}.copy`);
    expect(column(copy, 'pragma integrity_check')).toEqual(['ok']);
    for (const each of [db, copy]) each.close();
  });

  test('a bundled driver works with nativeBinding, although it cannot find its own binary', async () => {
    const { buildSync } = await import('esbuild');
    const entry = load.resolve('better-sqlite3');
    const outfile = `${newPath()}.cjs`;
    const nativeBinding = `${outfile}.node`;
    buildSync({ entryPoints: [entry], bundle: true, platform: 'node', outfile, logLevel: 'silent' });
    copyFileSync(load(join(dirname(entry), 'binding.js')).getPrebuildPath(), nativeBinding);
    const Bundled = load(outfile);
    expect(() => new Bundled(':memory:')).toThrow('Cannot find module');
    const db = new Bundled(newPath(), { nativeBinding });
    expect(await runJob(sqlite(db), 'hello')).toBe('hello');
    db.close();
  });
});
