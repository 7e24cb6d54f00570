/**
 * The codes of the core's binary format. A code never changes its meaning: a new layout gets a new code, and each
 * release reads the layouts of the previous one. Names are encoded by their index, so only append to the lists.
 */
import type { CoreErrorCode, Outcome } from '../errors.ts';
import type { AlarmKind, CompareResult, SortOrder, SortTarget } from '../requests.ts';

/** The version of this binary format. */
export const CODEC_VERSION: number = 1;

/** Set in a command's first byte when a session header follows. */
export const SESSION_FLAG: number = 0x80;

export const Kind = {
  put: 1,
  deleteRange: 2,
  txn: 3,
  compact: 4,
  leaseGrant: 5,
  leaseRevoke: 6,
  alarm: 7,
  memberPut: 8,
  memberRemove: 9,
  sessionOpen: 10,
  sessionClose: 11,
  leaseEpoch: 12,
  commonVersion: 13,
  add: 14,
  users: 15,
  /** A prefix that names the caller of the command after it. */
  onBehalf: 16,
  advance: 17,
  drain: 18,
  skipRevisions: 19,
  range: 20,
  /** The remaining codes occur only in responses. */
  member: 21,
  session: 22,
  epoch: 23,
  error: 127,
} as const;

export const compareResults: readonly CompareResult[] = ['equal', 'greater', 'less', 'not-equal'];
export const compareTargets: readonly ['version', 'create', 'mod', 'value', 'lease'] = [
  'version',
  'create',
  'mod',
  'value',
  'lease',
];
export const sortOrders: readonly SortOrder[] = ['none', 'ascend', 'descend'];
export const sortTargets: readonly SortTarget[] = ['key', 'version', 'create', 'mod', 'value'];
export const alarmKinds: readonly AlarmKind[] = ['no-space', 'corrupt'];
export const alarmActions: readonly ['activate', 'deactivate'] = ['activate', 'deactivate'];
export const outcomes: readonly Outcome[] = ['not-applied', 'applied', 'unknown'];
export const errorCodes: readonly CoreErrorCode[] = [
  'key-empty',
  'value-provided',
  'lease-provided',
  'key-not-found',
  'too-many-operations',
  'duplicate-key',
  'compacted',
  'future-revision',
  'no-space',
  'lease-not-found',
  'lease-exists',
  'lease-ttl-too-large',
  'request-too-large',
  'too-many-requests',
  'invalid-request',
  'session-expired',
  'no-leader',
  'leader-changed',
  'not-leader',
  'timed-out',
  'aborted',
  'stopped',
  'member-not-found',
  'member-exists',
  'member-not-learner',
  'learner-not-ready',
  'configuration-in-progress',
  'unhealthy-cluster',
  'bad-leader-transferee',
  'corrupt',
  'wrong-cluster',
  'wrong-protocol',
  'unavailable',
  'lease-lost',
  'not-trusted',
  'user-empty',
  'user-exists',
  'user-not-found',
  'role-empty',
  'role-exists',
  'role-not-found',
  'role-not-granted',
  'permission-not-granted',
  'permission-denied',
  'wrong-password',
  'invalid-token',
  'users-off',
  'no-root-user',
  'no-root-role',
  'root-needed',
];
