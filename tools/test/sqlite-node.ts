/** Runs the tests in `tests/sqlite` on a Node.js whose SQLite is safe, because Node.js 20 has none. */
import { spawnSync } from 'node:child_process';
import { delimiter, join } from 'node:path';
import { ForksPoolWorker, type PoolOptions, type PoolRunnerInitializer } from 'vitest/node';

function hasSafeSqlite(node: string): boolean {
  const { stdout } = spawnSync(node, ['--print', 'process.versions.sqlite'], { encoding: 'utf8' });
  return /^\d/.test(stdout) && stdout.trim().localeCompare('3.51.3', 'en', { numeric: true }) >= 0;
}

/** Returns `QUORATE_SQLITE_NODE`, or else this Node.js or the first one on the path that has a safe SQLite. */
export function findSqliteNode(): string | undefined {
  const onPath = (process.env['PATH'] ?? '').split(delimiter).map((folder) => join(folder, 'node'));
  return process.env['QUORATE_SQLITE_NODE'] ?? [process.execPath, ...onPath].find(hasSafeSqlite);
}

/** Vitest has no option for the program of its workers, and `fork()` defaults to `process.execPath`. */
class SqliteWorker extends ForksPoolWorker {
  override start(): Promise<void> {
    const own = process.execPath;
    process.execPath = findSqliteNode() ?? own;
    try {
      return super.start();
    } finally {
      process.execPath = own;
    }
  }
}

export const sqlitePool: PoolRunnerInitializer = {
  name: 'sqlite',
  createPoolWorker: (options: PoolOptions) => new SqliteWorker(options),
};
