/**
 * Translates the errors of the drivers, of poolers and of the server. No other file inspects SQLSTATEs or messages.
 *
 * https://www.postgresql.org/docs/current/errcodes-appendix.html
 */
import { promiseOf } from '../../runtime/async/promise-of.ts';
import { EngineError, type EngineErrorReason, invalid, messageOf } from '../../runtime/errors/engine-error.ts';
import { certificateFault } from '../net/certificates.ts';
import { missingColumn, missingTable } from '../sql/migrations.ts';
import { reasonInServerText } from '../support/drivers/server-refusals.ts';

const driverErrorOf = (error: unknown): unknown => (error instanceof EngineError ? error.cause : error);

/** The error's code. Bun's client and Prisma have codes of their own, and keep the server's in another field. */
function codeOf(error: unknown): unknown {
  const { code, errno, meta } = Object(driverErrorOf(error));
  if (code === 'ERR_POSTGRES_SERVER_ERROR') return errno;
  return meta?.driverAdapterError ? meta.driverAdapterError.cause?.originalCode : (meta?.code ?? code);
}

/** Undefined if the error does not come from a server. Codes of the operating system, such as EPIPE, have no digit. */
function sqlStateOf(error: unknown): string | undefined {
  const code = codeOf(error);
  return typeof code === 'string' && /^(?=.*\d)[0-9A-Z]{5}$/.test(code) ? code : undefined;
}

const SERIALIZATION_FAILURE = '40001';
const DEADLOCK = '40P01';
const UNKNOWN_PREPARED_STATEMENT = '26000';
const DUPLICATE_PREPARED_STATEMENT = '42P05';
const IN_FAILED_TRANSACTION = '25P02';
const UNIQUE_VIOLATION = '23505';
const LOCK_NOT_AVAILABLE = '55P03';
const UNTRANSLATABLE_CHARACTER = '22P05';
const UNDEFINED_COLUMN = '42703';

// These predicates accept the driver's error or its translation.
export const isServerError = (error: unknown): boolean => sqlStateOf(error) !== undefined;
export const isInFailedTransaction = (error: unknown): boolean => codeOf(error) === IN_FAILED_TRANSACTION;
/** The session lacks a prepared statement, has it from another client, or has it for a table that was altered since. */
export const isUnusableStatement = (error: unknown): boolean =>
  [UNKNOWN_PREPARED_STATEMENT, DUPLICATE_PREPARED_STATEMENT].includes(codeOf(error) as string) ||
  (codeOf(error) === '0A000' && Object(driverErrorOf(error)).routine === 'RevalidateCachedQuery');
export const isLockTimeout = (error: unknown): boolean => codeOf(error) === LOCK_NOT_AVAILABLE;
export const isUntranslatable = (error: unknown): boolean => codeOf(error) === UNTRANSLATABLE_CHARACTER;
/** postgres.js refuses a transaction on a connection that it has not set aside. */
export const isUnsafeTransaction = (error: unknown): boolean => codeOf(error) === 'UNSAFE_TRANSACTION';
/** `pg` reports this, without the cause, for every query after its connection has broken. */
export const isNotQueryable = (error: unknown): error is Error =>
  error instanceof Error && error.message.endsWith('is not queryable');

/**
 * Whether a statement that ran as its own transaction had no effect and can be repeated at once. It lost a conflict, or
 * its connection had discarded its prepared statements or was left in a failed transaction. The pool drops such a
 * connection.
 */
export function isRepeatable(error: unknown): boolean {
  const code = codeOf(error);
  // `on conflict` can miss the copy of an index that is being rebuilt concurrently. The copy may have its final name.
  // An append to a stream that has raced with its own repetition finds that one the next time.
  if (code === UNIQUE_VIOLATION)
    return /_cc(?:new|old)|quorate_stream_event_append|quorate_(?!outbox)\w+_pkey/.test(messageOf(error));
  return [SERIALIZATION_FAILURE, DEADLOCK, UNKNOWN_PREPARED_STATEMENT, IN_FAILED_TRANSACTION].includes(code as string);
}

/** Within the application's transaction, a lost race for an id aborts that transaction, so only it can be repeated. */
export function asConflict(error: unknown): unknown {
  if (codeOf(error) !== UNIQUE_VIOLATION || !isRepeatable(error)) return error;
  return new EngineError('unavailable', 'PostgreSQL: another transaction has used the same id: run this one again', {
    cause: driverErrorOf(error),
    reason: 'serialization-failure',
    outcome: 'not-applied',
  });
}

/** Connection errors, exhausted resources and shutdowns. */
const OUTAGE = /^(?:08|53|57P)/;
/** What `pg` and postgres.js report for a connection that has closed. */
const CLOSED = /^Connection terminated|\bCONNECTION_CLOSED\b/;

/** Classifies an error that the application's own statement may have thrown. */
export function faultOf(error: unknown): 'conflict' | 'outage' | undefined {
  const state = sqlStateOf(error);
  if (state === SERIALIZATION_FAILURE || state === DEADLOCK) return 'conflict';
  const isOutage = state === undefined ? isNotQueryable(error) || CLOSED.test(messageOf(error)) : OUTAGE.test(state);
  return isOutage ? 'outage' : undefined;
}

const reasonOfConflict = (error: unknown): EngineErrorReason | undefined =>
  codeOf(error) === SERIALIZATION_FAILURE ? 'serialization-failure' : undefined;

/** Translates a repeatable error after the last attempt. */
export const stillConflicting = (error: unknown): EngineError =>
  new EngineError('unavailable', `PostgreSQL: ${messageOf(error)}`, {
    cause: error,
    outcome: 'not-applied',
    reason: reasonOfConflict(error),
  });

/**
 * Whether a row that the statement locked has changed since the transaction's snapshot. The same SQLSTATE also reports
 * the conflicts that `serializable` finds among other rows.
 */
export function isConcurrentUpdate(error: unknown): boolean {
  const cause = driverErrorOf(error);
  const isAmongOthers = Object(cause).file === 'predicate.c' || messageOf(cause).includes('read/write dependencies');
  return codeOf(error) === SERIALIZATION_FAILURE && !isAmongOthers;
}

/**
 * A standby reports "feature not supported" for an unlogged table and for `serializable`. Its messages may be
 * translated, but the names of its routines are not.
 */
const ON_STANDBY = /during recovery|hot standby|get_relation_info|GetSerializableTransactionSnapshot/;

/** Whether the error shows that its connection cannot write. */
export function isReadOnly(error: unknown): boolean {
  const [state, cause] = [codeOf(error), driverErrorOf(error)];
  if (state !== '0A000') return state === '25006';
  return ON_STANDBY.test(`${messageOf(cause)} ${Object(cause).routine}`);
}

/** Connection errors, exhausted resources, rollbacks, operator intervention, and timeouts. */
const TRANSIENT = /^(?:08|53|40|57P|57014|25P03|25P04|55P03)/;
/** A pooler may have lost the server during the statement, and a session that is ended during a commit reports that. */
const OUTCOME_UNKNOWN = /^(?:08|XX|58|40003|57P0[12]|25P04)/;

/** Supavisor, PgCat, Pgpool-II and Neon's proxy report all their errors as internal errors. */
const INTERNAL_ERROR = /^(?:XX000|58000)$/;
/** Their messages for transient errors: no connection is free, or the server is gone. */
const TRANSIENT_AT_POOLER =
  /max (?:client|pool)|check ?out|from the pool|too many|temporar|unavailable|multiple retries|connect to compute|control plane request failed|DbHandler exited|database closed|proxy connection|data (?:from|to) (?:DB node|backend)|create a backend/i;

/** PgBouncer reports all its errors as protocol violations (08P01), including these permanent ones. */
const REFUSED_BY_PGBOUNCER =
  /^(?:no such (?:database|user)|(?:"?\w+"? )?authentication failed|login rejected|database ".*" does not exist|unsupported startup parameter|SSL required|transaction blocks not allowed|not allowed$)/;

function isTransientState(state: string, error: unknown): boolean {
  const [message, { routine }] = [messageOf(error), Object(error)];
  // Only for a database that is closed for maintenance with `allow_connections`.
  if (state === '55000')
    return routine === 'CheckMyDatabase' || message.includes('not currently accepting connections');
  // Only if the server has run out of transaction IDs, which a vacuum resolves.
  if (state === '54000') return /^GetNew(?:Transaction|MultiXact)Id$/.test(routine);
  // The server has no SQLSTATE for an exceeded disk quota.
  if (INTERNAL_ERROR.test(state)) return TRANSIENT_AT_POOLER.test(message) || /dis[kc] quota exceeded/i.test(message);
  return TRANSIENT.test(state) && !(state === '08P01' && REFUSED_BY_PGBOUNCER.test(message));
}

/** `pg` passes on the translated severity, so this also checks the source file. */
function isPanic(error: unknown): boolean {
  const { severity, file } = Object(error);
  return severity === 'PANIC' || file === 'xlog.c';
}

/** Classifies a server error that is not known to be transient. */
function reasonOfRefusal(state: string, error: unknown): EngineErrorReason | undefined {
  const text = messageOf(error);
  // PgBouncer in statement mode closes the connection with this error, but the login has succeeded.
  if (text.includes('transaction blocks not allowed')) return undefined;
  // Every error that ends a session is FATAL. `pg` passes on the translated severity, so also check the source file.
  const { severity, file } = Object(error);
  const isFatal = severity === 'FATAL' || ['postinit.c', 'miscinit.c', 'auth.c'].includes(file);
  if (isFatal || state === '28000' || state === '28P01') return 'login-rejected';
  if (state === '42501') return 'permission-denied';
  if (state === '54000') return 'too-large';
  // The classes for an object's state, operator intervention, system errors and internal errors.
  return /^(?:55|57|58|XX)/.test(state) ? 'possibly-transient' : reasonInServerText(text);
}

export const notInTransaction = (): EngineError =>
  invalid('tx must be a client within a transaction: a pg client after begin, or the transaction from sql.begin()');

/** Runs a driver call, and translates its error. */
export function translatingErrors<T>(call: () => Promise<T>): Promise<T> {
  return promiseOf(call).then(undefined, throwTranslated);
}

export function throwTranslated(error: unknown): never {
  throw error instanceof EngineError ? error : translateError(error);
}

export function translateError(error: unknown): EngineError {
  if (isUnsafeTransaction(error)) return notInTransaction();
  const [state, message] = [sqlStateOf(error), messageOf(error)];
  if (state === undefined) return translateConnectionError(error, message);
  if (state === '42P01' || (state === '3F000' && Object(error).routine === 'get_namespace_oid'))
    return missingTable(
      message,
      'if connections change their search_path, set { schema }, or the prefix of a backend URL',
      error,
    );
  if (state === UNDEFINED_COLUMN || (state === '42883' && message.includes('quorate_')))
    return missingColumn(message, error);
  if (isReadOnly(error))
    return new EngineError('unavailable', `PostgreSQL: ${message}: ${READ_ONLY_ADVICE}`, {
      cause: error,
      outcome: 'not-applied',
    });
  if (isTransientState(state, error)) {
    const advice = state === '53200' && /shared memory/.test(message) ? LOCK_TABLE_ADVICE : '';
    const outcome = OUTCOME_UNKNOWN.test(state) || isPanic(error) ? 'unknown' : 'not-applied';
    return new EngineError('unavailable', `PostgreSQL: ${message}${advice}`, {
      cause: error,
      outcome,
      reason: reasonOfConflict(error),
    });
  }
  const reason = reasonOfRefusal(state, error);
  return new EngineError('refused', `PostgreSQL: ${message} (${state})${ADVICE[state] ?? ''}`, {
    cause: error,
    reason,
    // Poolers also use this SQLSTATE for a fatal error when they lose the server in the middle of a statement.
    outcome: state === 'XX000' && reason === 'login-rejected' ? 'unknown' : 'not-applied',
  });
}

/** An error without an SQLSTATE means that the connection broke or was never established. */
function translateConnectionError(error: unknown, message: string): EngineError {
  const fault = certificateFault('PostgreSQL', 'the server', error, 'ssl');
  if (fault !== undefined) return fault;
  if (/password must be a/.test(message))
    return new EngineError('refused', `PostgreSQL: ${message}: set the client's password`, {
      cause: error,
      reason: 'login-rejected',
    });
  // The `connectionTimeoutMillis` of a `pg.Pool` expired while all its connections were in use.
  if (message === 'timeout exceeded when trying to connect')
    return new EngineError('unavailable', `PostgreSQL: ${message}`, { cause: error, reason: 'overloaded' });
  return new EngineError('unavailable', `PostgreSQL: ${message}${adviceIfEnded(message)}`, { cause: error });
}

function adviceIfEnded(message: string): string {
  if (message.includes('CONNECTION_DESTROYED'))
    return ': the client was ended, or its target_session_attrs rejected the server, for example a standby';
  return /after calling end|CONNECTION_ENDED/.test(message) ? ': await shared.close() before you end the client' : '';
}

const READ_ONLY_ADVICE =
  'the transaction or the server is read-only; if the primary has moved, the client must reconnect: a pg.Pool does so automatically, and postgres.js needs { max_lifetime: 60 }';

const LOCK_TABLE_ADVICE =
  ': each once() holds a lock until its transaction ends, so commit every few thousand calls, or raise max_locks_per_transaction';

export const KEYS_ADVICE =
  'which can happen after pg_restore -t: restore the whole dump, or recreate the tables from shared.migration and copy the rows';

const ADVICE: Readonly<Record<string, string>> = {
  '23502':
    ": if the sequence was dropped, run alter table quorate_outbox alter seq set default nextval('quorate_outbox_number'), and set the sequence above every seq and pos",
  '25P02': ': an earlier statement failed, so the transaction can only be rolled back',
  '42P05': ': remove { prepares: true } if your pooler does not support prepared statements',
  '42P10': `: a quorate_* table lacks its primary key, ${KEYS_ADVICE}`,
  '42501':
    ': run the SQL in shared.migration as the owner of the tables, and grant this user select, insert, update and delete on the tables quorate_*, and usage on their schema and on the sequences quorate_*; work that sets a role must reset it',
};
