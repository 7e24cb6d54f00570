/**
 * Classifies the numeric error codes of gRPC and several databases. The same number has a different meaning in each
 * system.
 */

import { pushbackMs } from '../resilience-error.ts';
import { isTransientStatus } from './http-failure.ts';

type Fields = { readonly [name: string]: unknown };

/** SQL Server (`code` is `EREQUEST`): deadlock, lock timeout, or a database that is being moved or is overloaded. */
const TRANSIENT_IN_SQL_SERVER: readonly unknown[] = [
  1205, 1222, 10928, 10929, 40197, 40501, 40613, 49918, 49919, 49920,
];
/** SQLite: `SQLITE_BUSY` and `SQLITE_LOCKED`, in the low byte. */
const TRANSIENT_IN_SQLITE: readonly number[] = [5, 6];
/** Cassandra: unavailable, overloaded, bootstrapping, write timeout and read timeout. */
const TRANSIENT_IN_CASSANDRA: readonly number[] = [0x1000, 0x1001, 0x1002, 0x1100, 0x1200];
/**
 * MySQL and MariaDB SQLSTATE classes: connection errors (too many connections, shutdown, lost cluster) and transaction
 * rollback.
 */
const TRANSIENT_IN_MYSQL = /^(08|40)/;
/** MongoDB's labels for retryable errors. */
const TRANSIENT_LABELS: readonly unknown[] = ['RetryableWriteError', 'TransientTransactionError'];

const DEADLINE_EXCEEDED = 4;
const RESOURCE_EXHAUSTED = 8;
const UNAVAILABLE = 14;

/** Whether the numeric code of an error or its cause is transient. Returns undefined if there is no such code. */
export function isTransientByNumber(error: unknown): boolean | undefined {
  if (typeof error !== 'object' || error === null) return undefined;
  const { number, errcode, errorLabels, sqlState, cause } = error as Fields;
  if (Array.isArray(errorLabels) && errorLabels.some((label) => TRANSIENT_LABELS.includes(label))) return true;
  if (TRANSIENT_IN_SQL_SERVER.includes(number)) return true;
  if (typeof errcode === 'number' && TRANSIENT_IN_SQLITE.includes(errcode & 0xff)) return true;
  if (typeof sqlState === 'string' && TRANSIENT_IN_MYSQL.test(sqlState)) return true;
  return isTransientByCode(error) ?? isTransientByNumber(cause);
}

function isTransientByCode(error: object): boolean | undefined {
  const { code, cmd, details, rawMessage } = error as Fields;
  // A `DOMException` without a code has 0, and a failed child process has its exit status in `code`.
  if (typeof code !== 'number' || code === 0 || cmd !== undefined) return undefined;
  if (details === undefined && rawMessage === undefined)
    return isTransientStatus(code) || TRANSIENT_IN_CASSANDRA.includes(code);
  return code === UNAVAILABLE || code === DEADLINE_EXCEEDED || (code === RESOURCE_EXHAUSTED && hasRetryDelay(error));
}

/** An exhausted quota is transient only if the server specifies a retry delay. */
function hasRetryDelay(error: object): boolean {
  const waitMs = pushbackMs(error);
  return waitMs !== undefined && waitMs !== Number.POSITIVE_INFINITY;
}
