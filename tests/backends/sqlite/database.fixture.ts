/** Temporary databases and processes. The driver is `node:sqlite`, or the package in `QUORATE_SQLITE_DRIVER`. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Coordinator, Warning } from '@quorate/engines';
import { type SqliteDatabase, type SqliteOptions, sqlite } from '@quorate/engines/sqlite';
import { afterAll, onTestFinished } from 'vitest';

const DRIVER = process.env['QUORATE_SQLITE_DRIVER'] ?? 'node:sqlite';
const loaded = createRequire(import.meta.url)(DRIVER);
export const Driver: new (path: string) => SqliteDatabase = loaded.DatabaseSync ?? loaded;

const folder = realpathSync(mkdtempSync(join(tmpdir(), 'quorate-sqlite-')));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
let count = 0;

/** The path of a database that does not exist yet. */
export const newPath = (): string => join(folder, `${++count}.db`);

/** Opens a connection as an application would. */
export function connect(path: string): SqliteDatabase {
  const db = new Driver(path);
  db.exec('pragma busy_timeout = 5000');
  return db;
}

/** Runs a synchronous transaction, as better-sqlite3's `db.transaction()` does. */
export function inTransaction<T>(db: SqliteDatabase, work: () => T): T {
  db.exec('begin immediate');
  try {
    const result = work();
    db.exec('commit');
    return result;
  } catch (error) {
    db.exec('rollback');
    throw error;
  }
}

/** Returns the first column of each row. */
export const column = (db: SqliteDatabase, query: string): unknown[] =>
  db
    .prepare(query)
    .all()
    .map((row) => Object.values(row as object)[0]);

export interface Application {
  readonly path: string;
  readonly db: SqliteDatabase;
  readonly shared: Coordinator<SqliteDatabase>;
  readonly warnings: Warning[];
}

/** Opens a connection and a prepared coordinator on it, until the end of the test. */
export async function openApplication(path: string = newPath(), options: SqliteOptions = {}): Promise<Application> {
  const [db, warnings] = [connect(path), [] as Warning[]];
  const shared = sqlite(db, { onWarning: (warning) => warnings.push(warning), ...options });
  onTestFinished(async () => {
    await shared.close({ timeoutMs: 0 });
    db.close();
  });
  await shared.prepare();
  return { path, db, shared, warnings };
}

const PRELUDE = `
  import { createRequire } from 'node:module';
  import { sqlite } from '@quorate/engines/sqlite';
  const loaded = createRequire(process.cwd() + '/')('${DRIVER}');
  const Driver = loaded.DatabaseSync ?? loaded;
  const path = process.argv[1];
  const connect = () => { const db = new Driver(path); db.exec('pragma busy_timeout = 30000'); return db; };
  process.on('disconnect', () => process.exit());`;

/** Starts a program that has `sqlite`, `path` and `connect()` in scope. It ends with this process at the latest. */
export function startProcess(program: string, path: string, launcher: readonly string[] = []): ChildProcess {
  const [command, ...rest] = [...launcher, process.execPath, '--no-warnings', '--input-type=module'];
  return spawn(command!, [...rest, '--eval', PRELUDE + program, path], {
    cwd: fileURLToPath(new URL('../..', import.meta.url)),
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
    serialization: 'advanced',
  });
}

/** Like `startProcess`, and kills it at the end of the test. */
export function processForTest(...parameters: Parameters<typeof startProcess>): ChildProcess {
  const child = startProcess(...parameters);
  onTestFinished(() => void child.kill('SIGKILL'));
  return child;
}

/** Resolves with the next message of a process, and rejects if it exits first. */
export async function nextMessage<T>(child: ChildProcess): Promise<T> {
  const [message] = await Promise.race([
    once(child, 'message'),
    once(child, 'disconnect').then(() => Promise.reject(new Error('the process has exited'))),
  ]);
  return message;
}
