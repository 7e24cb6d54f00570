/** Translates the errors of the three drivers. `node:sqlite` reports a number, and the others a name. */
import { fieldOf } from '@quorate/patterns/base';
import { EngineError, messageOf } from '../../../runtime/errors/engine-error.ts';

/** The primary result codes that get their own treatment. */
const CODE_NAMES: Readonly<Record<number, string>> = {
  3: 'PERM',
  5: 'BUSY',
  6: 'LOCKED',
  8: 'READONLY',
  10: 'IOERR',
  11: 'CORRUPT',
  13: 'FULL',
  14: 'CANTOPEN',
  15: 'PROTOCOL',
  18: 'TOOBIG',
  26: 'NOTADB',
};

/** Another connection has a lock that the statement needs. */
export class BusyError extends EngineError {
  constructor(message: string, cause?: unknown) {
    super('unavailable', message, { outcome: 'not-applied', cause });
  }
}

/** The connection cannot write until it has ended a read of its own: an iterator, or a deferred transaction. */
export class OpenReadError extends BusyError {
  constructor(path: string, cause: unknown) {
    const advice = 'use all() instead of iterate(), and begin transactions with BEGIN IMMEDIATE';
    super(`SQLite: your connection to ${path} is still reading: ${advice}`, cause);
  }
}

/** The application has begun a transaction on the connection that Quorate uses too. */
export class OpenTransactionError extends BusyError {
  constructor(path: string) {
    const advice = 'keep transactions short, and do not await calls inside one unless you pass them its tx';
    super(`SQLite: this process's own connection has an open transaction on ${path}: ${advice}`);
  }
}

const BUSY_SNAPSHOT = 517;

/**
 * better-sqlite3 refuses every write during an iteration. SQLite itself does so once another connection has committed.
 */
const hasOpenRead = (error: unknown): boolean =>
  fieldOf(error, 'errcode') === BUSY_SNAPSHOT ||
  fieldOf(error, 'code') === 'SQLITE_BUSY_SNAPSHOT' ||
  messageOf(error).includes('connection is busy executing a query');

function codeOf(error: unknown): string | undefined {
  const number = fieldOf(error, 'errcode');
  if (typeof number === 'number') return CODE_NAMES[number & 0xff];
  return /^SQLITE_([A-Z]+)/.exec(String(fieldOf(error, 'code')))?.[1];
}

/** @param isCommit After an I/O error in a commit, the transaction may be in the log, and return with the recovery. */
export function translateError(cause: unknown, path: string, isCommit = false): EngineError {
  const text = `SQLite: ${messageOf(cause)} (${path})`;
  const refused = (advice: string, reason?: EngineError['reason']): EngineError =>
    new EngineError('refused', `${text}: ${advice}`, { reason, cause });
  if (hasOpenRead(cause)) return new OpenReadError(path, cause);
  switch (codeOf(cause)) {
    case 'BUSY':
    case 'LOCKED':
    case 'PROTOCOL':
      return new BusyError(`${text}: begin transactions with BEGIN IMMEDIATE, and set a busy timeout`, cause);
    case 'FULL':
      return new EngineError('unavailable', `${text}: free some disk space, or raise max_page_count`, {
        reason: 'no-space',
        outcome: 'not-applied',
        cause,
      });
    case 'IOERR':
      return new EngineError('unavailable', `${text}: check the disk, its free space and any quota`, {
        outcome: isCommit ? 'unknown' : 'not-applied',
        cause,
      });
    case 'PERM':
    case 'READONLY':
    case 'CANTOPEN':
      return refused('the file and its directory must exist and be writable by this user', 'permission-denied');
    case 'CORRUPT':
    case 'NOTADB':
      return refused('check the path, or restore the database from a backup');
    case 'TOOBIG':
      return refused('store large values elsewhere', 'too-large');
    default:
      if (/no such table: (main\.)?quorate_/.test(text))
        return new EngineError('not-prepared', `${text}: call prepare() once, or run the SQL in shared.migration`, {
          cause,
        });
      if (/is not open|has been finalized|closed database/.test(text))
        return refused('the connection is closed: await shared.close() before you close it');
      return new EngineError('refused', text, { cause });
  }
}
