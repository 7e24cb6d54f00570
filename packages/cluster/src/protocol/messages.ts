import { withoutStack } from '@quorate/patterns/base';
import { CoreError, type CoreErrorCode, type Outcome } from './errors.ts';
import { RETRY_HINTS } from './retry-hints.ts';

/**
 * The standard message for each code. It is etcd's text where one exists, because etcd clients compare it.
 *
 * Errors that the state machine returns are stored in sessions, and their size affects session eviction. Their wording
 * must therefore stay the same in all releases.
 */
const TEXT: Readonly<Record<CoreErrorCode, string>> = {
  'key-empty': 'etcdserver: key is not provided',
  'value-provided': 'etcdserver: value is provided',
  'lease-provided': 'etcdserver: lease is provided',
  'key-not-found': 'etcdserver: key not found',
  'too-many-operations': 'etcdserver: too many operations in txn request',
  'duplicate-key': 'etcdserver: duplicate key given in txn request',
  compacted: 'etcdserver: mvcc: required revision has been compacted',
  'future-revision': 'etcdserver: mvcc: required revision is a future revision',
  'no-space': 'etcdserver: mvcc: database space exceeded',
  'lease-not-found': 'etcdserver: requested lease not found',
  'lease-exists': 'etcdserver: lease already exists',
  'lease-ttl-too-large': 'etcdserver: too large lease TTL',
  'request-too-large': 'etcdserver: request is too large',
  'too-many-requests': 'etcdserver: too many requests',
  'invalid-request': 'the request cannot be read',
  'session-expired': 'the session is not known any more: open a new one',
  'no-leader': `etcdserver: ${RETRY_HINTS['no-leader']}`,
  'leader-changed': 'etcdserver: leader changed',
  'not-leader': 'etcdserver: not leader',
  'timed-out': 'etcdserver: request timed out',
  aborted: 'the call was aborted by its signal',
  stopped: 'etcdserver: server stopped',
  'member-not-found': 'etcdserver: member not found',
  'member-exists': 'etcdserver: member ID already exist',
  'member-not-learner': 'etcdserver: can only promote a learner member',
  'learner-not-ready': 'etcdserver: can only promote a learner member which is in sync with leader',
  'configuration-in-progress': `another change of the configuration is in progress: ${RETRY_HINTS['temporarily-unavailable']} when it is done`,
  'unhealthy-cluster': 'etcdserver: unhealthy cluster',
  'bad-leader-transferee': 'etcdserver: bad leader transferee',
  corrupt: 'etcdserver: corrupt cluster',
  'wrong-cluster': 'the other side belongs to another cluster',
  'wrong-protocol': 'the other side does not speak this protocol',
  unavailable: `the node cannot serve this at present: ${RETRY_HINTS['temporarily-unavailable']}`,
  'lease-lost': 'the lease was lost',
  'not-trusted': 'a certificate is not accepted',
  'user-empty': 'etcdserver: user name is empty',
  'user-exists': 'etcdserver: user name already exists',
  'user-not-found': 'etcdserver: user name not found',
  'role-empty': 'etcdserver: role name is empty',
  'role-exists': 'etcdserver: role name already exists',
  'role-not-found': 'etcdserver: role name not found',
  'role-not-granted': 'etcdserver: role is not granted to the user',
  'permission-not-granted': 'etcdserver: permission is not granted to the role',
  'permission-denied': 'etcdserver: permission denied',
  'wrong-password': 'etcdserver: authentication failed, invalid user ID or password',
  'invalid-token': 'etcdserver: invalid auth token',
  'users-off': 'etcdserver: authentication is not enabled',
  'no-root-user': 'etcdserver: root user does not exist',
  'no-root-role': 'etcdserver: root user does not have root role',
  'root-needed': 'etcdserver: invalid auth management',
};

/** The message for `unavailable` with an unknown outcome. It must not suggest a retry. */
const UNANSWERED = 'no response arrived, and the request may have been applied';

const RETRYABLE: ReadonlySet<CoreErrorCode> = new Set<CoreErrorCode>([
  'too-many-requests',
  'no-leader',
  'leader-changed',
  'not-leader',
  'timed-out',
  'learner-not-ready',
  'configuration-in-progress',
  'unhealthy-cluster',
  'unavailable',
]);

/** Returns the standard message for a code, as an etcd client would see it. */
export function errorText(code: CoreErrorCode): string {
  return TEXT[code];
}

/**
 * Creates an error with the code's standard message and no stack trace. `detail` is appended; omit it where etcd
 * clients compare the text.
 */
export function coreError(
  code: CoreErrorCode,
  details: { readonly detail?: string; readonly outcome?: Outcome; readonly cause?: unknown } = {},
): CoreError {
  const standard = code === 'unavailable' && details.outcome === 'unknown' ? UNANSWERED : TEXT[code];
  const text = details.detail === undefined ? standard : `${standard}: ${details.detail}`;
  return withoutStack(
    () =>
      new CoreError(code, text, {
        retryable: RETRYABLE.has(code),
        ...(details.outcome === undefined ? {} : { outcome: details.outcome }),
        ...(details.cause === undefined ? {} : { cause: details.cause }),
      }),
  );
}

/** Returns a `CoreError` unchanged, and wraps any other error as `unavailable`. */
export function asCoreError(error: unknown): CoreError {
  return error instanceof CoreError ? error : coreError('unavailable', { detail: String(error), cause: error });
}
