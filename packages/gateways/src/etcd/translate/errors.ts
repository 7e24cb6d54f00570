/**
 * Translates core errors to etcd's. Clients compare the messages with etcd's `rpctypes` package, so they must match
 * exactly. Where the table has no message, the core's own is sent.
 */
import { CoreError, type CoreErrorCode } from '@quorate/cluster/core';
import type { Log } from '@quorate/env';
import type { CallContext } from '../grpc/method.ts';
import { GrpcCode, GrpcError } from '../grpc/status.ts';
import { ProtobufError } from '../protobuf/reader.ts';
import { REQUEST_TIMEOUT_MS } from '../services/call-support.ts';

const { invalidArgument, outOfRange, resourceExhausted, notFound, failedPrecondition, unavailable } = GrpcCode;

const TABLE: Readonly<Record<CoreErrorCode, readonly [code: number, message: string | undefined]>> = {
  'key-empty': [invalidArgument, 'etcdserver: key is not provided'],
  'value-provided': [invalidArgument, 'etcdserver: value is provided'],
  'lease-provided': [invalidArgument, 'etcdserver: lease is provided'],
  'key-not-found': [invalidArgument, 'etcdserver: key not found'],
  'too-many-operations': [invalidArgument, 'etcdserver: too many operations in txn request'],
  'duplicate-key': [invalidArgument, 'etcdserver: duplicate key given in txn request'],
  compacted: [outOfRange, 'etcdserver: mvcc: required revision has been compacted'],
  'future-revision': [outOfRange, 'etcdserver: mvcc: required revision is a future revision'],
  'no-space': [resourceExhausted, 'etcdserver: mvcc: database space exceeded'],
  'lease-not-found': [notFound, 'etcdserver: requested lease not found'],
  'lease-exists': [failedPrecondition, 'etcdserver: lease already exists'],
  'lease-ttl-too-large': [outOfRange, 'etcdserver: too large lease TTL'],
  'request-too-large': [invalidArgument, 'etcdserver: request is too large'],
  'too-many-requests': [resourceExhausted, 'etcdserver: too many requests'],
  'invalid-request': [invalidArgument, undefined],
  'session-expired': [unavailable, undefined],
  'no-leader': [unavailable, 'etcdserver: no leader'],
  'leader-changed': [unavailable, 'etcdserver: leader changed'],
  'not-leader': [failedPrecondition, 'etcdserver: not leader'],
  'timed-out': [unavailable, 'etcdserver: request timed out'],
  aborted: [GrpcCode.cancelled, 'context canceled'],
  stopped: [unavailable, 'etcdserver: server stopped'],
  'member-not-found': [notFound, 'etcdserver: member not found'],
  'member-exists': [failedPrecondition, 'etcdserver: Peer URLs already exists'],
  'member-not-learner': [failedPrecondition, 'etcdserver: can only promote a learner member'],
  'learner-not-ready': [
    failedPrecondition,
    'etcdserver: can only promote a learner member which is in sync with leader',
  ],
  'configuration-in-progress': [unavailable, 'etcdserver: unhealthy cluster'],
  'unhealthy-cluster': [unavailable, 'etcdserver: unhealthy cluster'],
  'bad-leader-transferee': [failedPrecondition, 'etcdserver: bad leader transferee'],
  corrupt: [GrpcCode.dataLoss, 'etcdserver: corrupt cluster'],
  'wrong-cluster': [failedPrecondition, undefined],
  'wrong-protocol': [failedPrecondition, undefined],
  unavailable: [unavailable, undefined],
  'lease-lost': [notFound, 'etcdserver: requested lease not found'],
  'not-trusted': [GrpcCode.unauthenticated, undefined],
  'user-empty': [invalidArgument, 'etcdserver: user name is empty'],
  'user-exists': [failedPrecondition, 'etcdserver: user name already exists'],
  'user-not-found': [failedPrecondition, 'etcdserver: user name not found'],
  'role-empty': [invalidArgument, 'etcdserver: role name is empty'],
  'role-exists': [failedPrecondition, 'etcdserver: role name already exists'],
  'role-not-found': [failedPrecondition, 'etcdserver: role name not found'],
  'role-not-granted': [failedPrecondition, 'etcdserver: role is not granted to the user'],
  'permission-not-granted': [failedPrecondition, 'etcdserver: permission is not granted to the role'],
  'permission-denied': [GrpcCode.permissionDenied, 'etcdserver: permission denied'],
  'wrong-password': [invalidArgument, 'etcdserver: authentication failed, invalid user ID or password'],
  'invalid-token': [GrpcCode.unauthenticated, 'etcdserver: invalid auth token'],
  'users-off': [failedPrecondition, 'etcdserver: authentication is not enabled'],
  'no-root-user': [failedPrecondition, 'etcdserver: root user does not exist'],
  'no-root-role': [failedPrecondition, 'etcdserver: root user does not have root role'],
  'root-needed': [invalidArgument, 'etcdserver: invalid auth management'],
};

/** Formats an error as grpc-go prints it, which is the form that etcd uses for a watch's cancel reason. */
export function asStatusText({ code, message }: CoreError): string {
  const [status] = TABLE[code];
  const name = Object.entries(GrpcCode).find(([, value]) => value === status)?.[0] ?? 'unknown';
  return `rpc error: code = ${name[0]!.toUpperCase()}${name.slice(1)} desc = ${message}`;
}

const MAINTENANCE_AUTH_MESSAGES: Readonly<Partial<Record<CoreErrorCode, string>>> = {
  'permission-denied': 'auth: permission denied',
  'user-empty': 'auth: user name is empty',
  'invalid-token': 'auth: invalid auth token',
};

/**
 * Converts authentication and permission errors for the Maintenance service. etcd returns them there untranslated, with
 * the code `unknown`.
 */
export function toMaintenanceError(error: unknown): unknown {
  const text = error instanceof CoreError ? MAINTENANCE_AUTH_MESSAGES[error.code] : undefined;
  return text === undefined ? error : new GrpcError(GrpcCode.unknown, text, { cause: error });
}

/** The status codes of permanent errors, which any other member would return too. */
const PERMANENT_CODES: readonly number[] = [
  ...[invalidArgument, outOfRange, notFound, failedPrecondition],
  ...[GrpcCode.permissionDenied, GrpcCode.unauthenticated],
];

/**
 * Converts permanent errors for the Lock and Election services to the code `unknown`. etcd implements those services
 * with an internal client, and only the error text survives.
 */
export function toLockServiceError(error: unknown): unknown {
  if (!(error instanceof CoreError)) return error;
  const [code, message] = TABLE[error.code];
  return message !== undefined && PERMANENT_CODES.includes(code)
    ? new GrpcError(GrpcCode.unknown, message, { cause: error })
    : error;
}

export function toGrpcError(error: unknown, context: CallContext, log: Log): GrpcError {
  if (error instanceof GrpcError) return error;
  if (error instanceof CoreError) return ofCore(error, context);
  if (error instanceof ProtobufError) {
    return new GrpcError(GrpcCode.internal, `grpc: error unmarshalling request: ${error.message}`);
  }
  log.error('etcd call failed unexpectedly', { error: error instanceof Error ? error.stack : String(error) });
  return new GrpcError(GrpcCode.unknown, "etcdserver: internal error, see the server's log");
}

/**
 * Converts a core error. If the client's deadline is within the server's own limit, a timeout is reported as
 * `deadlineExceeded`.
 */
function ofCore(error: CoreError, { timeoutMs }: CallContext): GrpcError {
  if (error.code === 'timed-out' && timeoutMs !== undefined && timeoutMs <= REQUEST_TIMEOUT_MS) {
    return new GrpcError(GrpcCode.deadlineExceeded, 'context deadline exceeded');
  }
  // The request was applied, so it is the response that is too large. The core's message has the details.
  if (error.code === 'request-too-large' && error.outcome === 'applied') {
    return new GrpcError(resourceExhausted, error.message);
  }
  const [code, message] = TABLE[error.code];
  return new GrpcError(code, message ?? `etcdserver: ${error.message}`);
}
