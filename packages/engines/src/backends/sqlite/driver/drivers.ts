/** Chooses the driver, and checks that its version of SQLite is safe for several writers. */
import { join } from 'node:path';
import { EngineError, invalid, shown } from '../../../runtime/errors/engine-error.ts';
import { processEnv } from '../../../runtime/process/process-env.ts';
import { findInstalled, requireFrom } from '../../support/drivers/installed.ts';
import { Connection, type SqliteDatabase } from './connection.ts';

/** The connection class of a driver. */
export type Driver = new (path: string) => SqliteDatabase;

const VERSION = 'select sqlite_version() as version';
const ADVICE = 'pass a connection of better-sqlite3 12.8 or later to sqlite()';

/** Whether a version has the fix for the WAL-reset bug, which loses commits when several connections write. */
export function hasWalResetFix(version: string): boolean {
  const [major = 0, minor = 0, patch = 0] = version.split('.').map(Number);
  if (major !== 3) return major > 3;
  const firstFixedPatch = ({ 44: 6, 50: 7, 51: 3 } as Record<number, number | undefined>)[minor];
  return firstFixedPatch === undefined ? minor > 51 : patch >= firstFixedPatch;
}

const versionOn = (db: SqliteDatabase): string =>
  new Connection(db, 'your connection', processEnv().clock).get<{ version: string }>(VERSION)!.version;

function versionOf(driver: Driver): string {
  const db = new driver(':memory:');
  try {
    return versionOn(db);
  } finally {
    db.close();
  }
}

/** Pass the application's connection if there is one. Its driver may be unable to open another without options. */
export function checkVersion(source: Driver | SqliteDatabase): void {
  const version = typeof source === 'function' ? versionOf(source) : versionOn(source);
  if (hasWalResetFix(version)) return;
  const message = `SQLite ${version} can lose commits when several connections write to one file (fixed in 3.51.3, 3.50.7 and 3.44.6): ${ADVICE}. If your build has the fix, set skipChecks: ['version']`;
  throw new EngineError('unsupported', message);
}

/** The drivers that are present, in order of preference. Each is loaded only when it is needed. */
function* installedDrivers(): Generator<Driver> {
  if ('Bun' in globalThis) yield requireFrom(join(process.cwd(), 'package.json'))('bun:sqlite').Database;
  const better = findInstalled(['better-sqlite3']);
  // The application may open the same file with it, and two builds of SQLite cannot see each other's locks.
  if (better?.isLoaded === true) yield better.load() as Driver;
  const builtIn = process.getBuiltinModule('node:sqlite') as { DatabaseSync: Driver } | undefined;
  if (builtIn !== undefined) yield builtIn.DatabaseSync;
}

/** Returns the first driver with a safe version, or else the first one. */
export function findDriver(drivers: Iterable<Driver> = installedDrivers()): Driver {
  let first: Driver | undefined;
  for (const driver of drivers) {
    if (hasWalResetFix(versionOf(driver))) return driver;
    first ??= driver;
  }
  if (first !== undefined) return first;
  throw new EngineError('unsupported', `this runtime has no built-in SQLite: ${ADVICE}`);
}

/** Returns the class of a connection. A subclass may take other arguments, so this is the driver's own class. */
export function driverOf(db: SqliteDatabase, what: string): Driver {
  const isConnection =
    typeof db?.prepare === 'function' &&
    typeof db.exec === 'function' &&
    ('isTransaction' in db || 'inTransaction' in db);
  let driver: Driver | undefined;
  for (let each: object | null = isConnection ? db : null; each !== null; each = Object.getPrototypeOf(each))
    if (Object.hasOwn(each, 'prepare') && Object.hasOwn(each, 'constructor')) driver = each.constructor as Driver;
  if (driver !== undefined) return driver;
  throw invalid(
    `${what} must be a connection of node:sqlite, better-sqlite3 or bun:sqlite, not ${shown(db)}: with an ORM, pass the connection that it uses`,
  );
}
