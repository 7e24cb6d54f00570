/**
 * For tests that are registered once per installed server. With `each([])`, a missing server would leave no trace in
 * the report that `tools/test/skipped-tests.js` checks. Call these functions while tests are being registered.
 */
import { test } from 'vitest';
import { type MysqlProgram, mysqlPrograms } from './mysql-server.fixture.ts';
import { redisPrograms } from './redis-server.fixture.ts';

const PACKAGES = {
  PostgreSQL: 'Debian: postgresql',
  MariaDB: 'Debian: mariadb-server-core',
  MySQL: 'conda-forge: mysql-server',
  Redis: 'Debian: redis-server',
};

/** Returns `isInstalled`. If it is false, registers a skipped test whose name has the reason. */
export function installedOrSkipped(server: keyof typeof PACKAGES, isInstalled: boolean): boolean {
  if (!isInstalled) test.skipIf(true)(`${server} is not installed (${PACKAGES[server]})`, () => {});
  return isInstalled;
}

/** Returns the installed ones of MariaDB and MySQL, and registers a skipped test for each other. */
export function mysqlOrSkipped(): readonly MysqlProgram[] {
  const programs = mysqlPrograms();
  const names = programs.map(({ name }) => name);
  for (const name of ['MariaDB', 'MySQL'] as const) installedOrSkipped(name, names.includes(name));
  return programs;
}

/** Returns the installed ones of Valkey and Redis, and registers a skipped test if there is neither. */
export function redisOrSkipped(): readonly string[] {
  const programs = redisPrograms();
  installedOrSkipped('Redis', programs.length > 0);
  return programs;
}
