/** Translates the errors of `mysql2` and of the server. No other file inspects error numbers or messages. */
import { EngineError, type EngineErrorReason, messageOf } from '../../runtime/errors/engine-error.ts';
import { certificateFault } from '../net/certificates.ts';
import { missingColumn, missingTable } from '../sql/migrations.ts';
import { reasonInServerText } from '../support/drivers/server-refusals.ts';

/** The server's error number, from the driver's error or from its translation. */
const errnoOf = (error: unknown): unknown => Object(error instanceof EngineError ? error.cause : error).errno;

/**
 * The server rolled the transaction back because of another one: a deadlock, a conflict between the members of a group,
 * or, in MariaDB, a row that has changed since it was read.
 */
const CONFLICTS = new Set<unknown>([1213, 3101, 1020]);

/** Transient errors after which the statement had no effect. */
const TRANSIENT = new Set<unknown>([
  ...CONFLICTS,
  // Too many connections, out of memory or disk space, or a lock wait timeout.
  ...[1021, 1037, 1040, 1041, 1114, 1135, 1203, 1205, 1206, 1226, 1637],
  // The statement timed out or was interrupted, or the server closed an idle connection.
  ...[1317, 1874, 1969, 3024, 3032, 4031, 4081],
  // A table was rebuilt meanwhile, for example by `optimize table`.
  ...[159, 1412],
  // A member of Galera or Group Replication has lost its cluster, or is still joining it.
  ...[1047, 3796, 3797, 3798, 3799],
  // A group is changing its primary.
  ...[3781, 3782, 3783, 4094],
  // MySQL Router, ProxySQL or RDS Proxy cannot reach a server, or has no free connection to one.
  ...[2002, 2003, 9001, 9002, 9501],
]);

/** Transient errors after which the statement may have taken effect. */
const OUTCOME_UNKNOWN = new Set<unknown>([
  // A network error, an interrupted commit, a shutdown or `kill` that may follow a commit, or a proxy losing its
  // server.
  ...[1043, 1053, 1152, 1154, 1156, 1158, 1159, 1160, 1161, 1180, 1927, 2006, 2013],
  // A file cannot be created or written, as in a full `tmpdir`. This can also happen during a commit.
  ...[1, 3, 14, 20, 23, 1004, 1026, 3675, 3884],
  // A primary has left its group, which may still commit what the primary had sent.
  3100,
]);
/** If the disk is nearly full, the server reports a temporary file as corrupt, under several error numbers. */
const TEMPORARY_FILE = /[/\\]#sql[-_\da-f]/;

/** The server is read-only, as after a failover, or the table or database is. */
const READ_ONLY = new Set<unknown>([1036, 1290, 1792, 1836, 3989]);
const READ_ONLY_ADVICE =
  'unless the transaction is read-only, the primary may have moved and the client must reconnect: close its connections to this server, or create a new pool';

/** Access was denied to a database, a table, a column or an operation. */
const DENIED = new Set<unknown>([1044, 1142, 1143, 1227]);
/** Excludes an expired password, because a connection that reports it stays in the pool and keeps reporting it. */
const LOGIN_REJECTED = new Set<unknown>([1044, 1045, 1129, 1130, 1184, 1698, 1862, 3118, 3955, 4150, 4151]);

const NO_DATABASE_SELECTED = 1046;
const UNKNOWN_DATABASE = 1049;
const UNKNOWN_COLUMN = 1054;
const DUPLICATE_ENTRY = 1062;
const SYNTAX_ERROR = 1064;
const GENERAL_ERROR = 1105;
const TABLE_ACCESS_DENIED = 1142;
const NO_SUCH_TABLE = 1146;
const PACKET_TOO_LARGE = 1153;
const NO_SUCH_INDEX = 1176;
const LOCK_WAIT_TIMEOUT = 1205;
const NO_SUCH_SAVEPOINT = 1305;
const TRANSACTION_IN_PROGRESS = 1568;
const SIGNALLED = 1644;
const OUT_OF_RANGE = 1690;
const PASSWORD_EXPIRED = 1820;
const REJECTED_BY_GROUP = 3098;
const LOCK_NOWAIT = 3572;

/** MySQL can report this as a general error if a multi-table update is killed, as happens at shutdown. */
const KILLED_UPDATE = /multi-table update/;

// These predicates accept the driver's error or its translation.
export const isConflict = (error: unknown): boolean => CONFLICTS.has(errnoOf(error));
export const isReadOnly = (error: unknown): boolean => READ_ONLY.has(errnoOf(error));
export const isDuplicateKey = (error: unknown): boolean => errnoOf(error) === DUPLICATE_ENTRY;
/** Whether a read with `nowait` has met a lock. */
export const isLocked = (error: unknown): boolean =>
  errnoOf(error) === LOCK_WAIT_TIMEOUT || errnoOf(error) === LOCK_NOWAIT;
export const isInTransaction = (error: unknown): boolean => errnoOf(error) === TRANSACTION_IN_PROGRESS;
export const isSignalled = (error: unknown): boolean => errnoOf(error) === SIGNALLED;
export const isMissingSavepoint = (error: unknown): boolean => errnoOf(error) === NO_SUCH_SAVEPOINT;
export const isOutOfRange = (error: unknown): boolean => errnoOf(error) === OUT_OF_RANGE;

/**
 * A user with grants on single tables is denied access to a missing table, instead of being told that it is missing.
 */
export const isTableUnusable = (error: unknown): boolean =>
  errnoOf(error) === NO_SUCH_TABLE || errnoOf(error) === TABLE_ACCESS_DENIED;

/** Whether the driver's error comes from the server, rather than from a broken connection. */
export const isServerError = (error: unknown): boolean => typeof Object(error).sqlState === 'string';

/** A full disk or table, a shutdown, or a killed connection. */
const OUTAGES = new Set<unknown>([1021, 1053, 1114, 1927]);

/**
 * Classifies an error that the application's own statement may have thrown. `fatal` means that the connection broke.
 */
export function faultOf(error: unknown): 'conflict' | 'outage' | undefined {
  if (isConflict(error)) return 'conflict';
  return OUTAGES.has(errnoOf(error)) || Object(error).fatal === true ? 'outage' : undefined;
}

/** If the driver's error has rolled back the whole transaction, returns the error for its later statements. */
export function abortedBy(error: unknown): EngineError | undefined {
  if (!CONFLICTS.has(Object(error).errno)) return undefined;
  const message = `MySQL rolled back the whole transaction, so start it again: ${messageOf(error)}`;
  return new EngineError('unavailable', message, { outcome: 'not-applied', cause: error });
}

/** Half of the smallest common `max_allowed_packet`, because bytes are sent as hexadecimal digits. */
export const LARGE_BYTES: number = 512 * 1024;

/** The total size of a statement's binary parameters. */
export const sizeOf = (values: readonly unknown[]): number =>
  values.flat().reduce<number>((sum, value) => sum + (Buffer.isBuffer(value) ? value.length : 0), 0);

function adviceOnSize(values: readonly unknown[]): string {
  const size = sizeOf(values);
  return size < LARGE_BYTES ? '' : `: if this recurs, check that max_allowed_packet is above ${2 * size}`;
}

export const GROUP_CHECKS_ADVICE =
  'group_replication_enforce_update_everywhere_checks forbids the cascading foreign key of queues and workflows, and serializable transactions: use single-primary mode, or turn that setting off';

function adviceFor(errno: unknown): string {
  if (errno === REJECTED_BY_GROUP) return `: ${GROUP_CHECKS_ADVICE}`;
  if (DENIED.has(errno))
    return ': run the SQL in shared.migration as a privileged user, and grant this user select, insert, update and delete on the tables quorate_*';
  return errno === SYNTAX_ERROR ? ': if the pool has a queryFormat, it must leave ? placeholders to mysql2' : '';
}

/** Classifies a driver error that is not known to be transient. */
function reasonOfRefusal(errno: unknown, sqlState: unknown, text: string): EngineErrorReason | undefined {
  if (LOGIN_REJECTED.has(errno) || /public key/i.test(text)) return 'login-rejected';
  if (DENIED.has(errno)) return 'permission-denied';
  if (errno === PASSWORD_EXPIRED) return 'password-expired';
  if (errno === PACKET_TOO_LARGE) return 'too-large';
  // The catch-all SQLSTATE, the empty one of errors before the handshake, and those of connection errors.
  return /^(?:HY000||08...)$/.test(String(sqlState)) ? 'possibly-transient' : reasonInServerText(text);
}

/** Runs a driver call, and translates its error. `values` are the parameters of its statement. */
export async function translatingErrors<T>(call: () => Promise<T>, values: readonly unknown[] = []): Promise<T> {
  try {
    return await call();
  } catch (error) {
    throw error instanceof EngineError ? error : translateError(error, values);
  }
}

export function translateError(error: unknown, values: readonly unknown[]): EngineError {
  const { errno, sqlState, code } = (error ?? {}) as Readonly<Record<string, unknown>>;
  const message = messageOf(error);
  // This field has the statement with its values, which would end up in logs.
  Reflect.deleteProperty(Object(error), 'sql');
  const details = { cause: error };
  const refusal = { ...details, reason: reasonOfRefusal(errno, sqlState, message) };
  const fault = certificateFault('MySQL', 'the server', error, 'ssl');
  if (fault !== undefined) return fault;
  if (code === 'PUBLIC_KEY_RETRIEVAL_NOT_ALLOWED') return new EngineError('refused', `MySQL: ${message}`, refusal);
  // A full pool with `queueLimit`, or with `waitForConnections: false`.
  if (message === 'Queue limit reached.' || message === 'No connections available.')
    return new EngineError('unavailable', `MySQL: ${message}`, { ...details, reason: 'overloaded' });
  if (!isServerError(error)) return new EngineError('unavailable', `MySQL: ${message}${adviceOnSize(values)}`, details);
  if (errno === UNKNOWN_DATABASE)
    return new EngineError(
      'not-prepared',
      `${message}: create the database named in the connection settings, or call prepare() if it is set with { database }`,
      details,
    );
  if (errno === NO_SUCH_TABLE)
    return missingTable(
      message,
      'if connections switch databases, set { database }, or the prefix of a backend URL',
      error,
    );
  if (errno === UNKNOWN_COLUMN) return missingColumn(message, error);
  if (errno === NO_SUCH_INDEX)
    return new EngineError('refused', `MySQL: ${message}: add the index as defined in shared.migration`, refusal);
  if (errno === NO_DATABASE_SELECTED)
    return new EngineError(
      'refused',
      `MySQL: ${message} (${errno}): name a database in the connection settings, or set { database }, or the prefix of a backend URL`,
      details,
    );
  const notApplied = { ...details, outcome: 'not-applied' } as const;
  if (READ_ONLY.has(errno)) return new EngineError('unavailable', `MySQL: ${message}: ${READ_ONLY_ADVICE}`, notApplied);
  if (TRANSIENT.has(errno) || (errno === GENERAL_ERROR && KILLED_UPDATE.test(message)))
    return new EngineError('unavailable', `MySQL: ${message}`, notApplied);
  if (OUTCOME_UNKNOWN.has(errno) || TEMPORARY_FILE.test(message))
    return new EngineError('unavailable', `MySQL: ${message}`, details);
  return new EngineError('refused', `MySQL: ${message} (${errno})${adviceFor(errno)}`, refusal);
}
