/**
 * An accepted difference between Quorate and etcd 3.4, with its reason. The manual lists those that users may notice.
 */
import type { Difference } from './difference.fixture.ts';

export interface KnownDifference {
  readonly difference: string;
  readonly reason: string;
  readonly covers: (difference: Difference) => boolean;
  /** Only one server applied the request, so their states diverge and the sequence must stop. */
  readonly diverges?: true;
}

const codeOf = (answer: unknown): number | undefined => (answer as { code?: number } | undefined)?.code;
const [INVALID_ARGUMENT, PERMISSION_DENIED, UNAUTHENTICATED] = [3, 7, 16] as const;
const lacksUser = ({ ours }: Difference): boolean =>
  codeOf(ours) === UNAUTHENTICATED ||
  (codeOf(ours) === INVALID_ARGUMENT && (ours as { message: string }).message === 'etcdserver: user name is empty');

export const WATCH_REVOKED: KnownDifference = {
  difference: 'a watch ends when its user loses read permission',
  reason: 'etcd checks permission only when the watch is created',
  covers: () => false,
};

export const KNOWN: readonly KnownDifference[] = [
  {
    difference:
      'with authentication enabled, listing, inspecting and renewing leases, and UserGet with an empty name, need a user',
    reason: 'etcd 3.4 allows them for anyone',
    covers: (one) => lacksUser(one) && /Lease(?:TimeToLive|Leases)$|^renew$|UserGet$/.test(one.what),
  },
  {
    difference: 'with authentication enabled, granting and revoking leases, compaction and transactions need a user',
    reason: 'etcd 3.4 allows them for anyone, unless the transaction touches a key',
    diverges: true,
    covers: (one) => lacksUser(one) && /Lease(?:Grant|Revoke)$|Compact$|Txn$/.test(one.what),
  },
  {
    difference: 'only root may transfer leadership, and activate or deactivate alarms',
    reason: 'etcd 3.4 allows them for anyone',
    covers: ({ what, ours }) =>
      what.endsWith('MoveLeader') && /user name is empty|denied|auth token/.test(JSON.stringify(ours)),
  },
  {
    difference: 'alarms can be listed with an invalid token',
    reason: 'anyone may read the status of a member',
    covers: ({ what, etcd }) => what.endsWith('Alarm') && /invalid auth token/.test(JSON.stringify(etcd)),
  },
  {
    difference: 'a watch without a range end needs permission for the whole range',
    reason: 'etcd 3.4 checks only the first key',
    diverges: true,
    covers: ({ what, request, ours }) =>
      what === 'watch' &&
      (request as { rangeEnd: string }).rangeEnd === '\0' &&
      /permission denied/.test((ours as { cancelReason: string }).cancelReason),
  },
  {
    difference: 'permissions are checked for nested transactions, and for leases that a transaction attaches',
    reason: 'etcd 3.4 checks neither',
    diverges: true,
    covers: ({ what, ours }) => what.endsWith('Txn') && codeOf(ours) === PERMISSION_DENIED,
  },
  WATCH_REVOKED,
  {
    difference: 'with authentication disabled, tokens are ignored',
    reason: 'etcd rejects a token until the client logs in again and learns that none is needed',
    diverges: true,
    covers: ({ authEnabled, etcd }) => !authEnabled && /invalid auth token/.test(JSON.stringify(etcd)),
  },
  {
    difference: 'a permission of an unknown type is rejected',
    reason: 'etcd stores it, and it grants nothing',
    diverges: true,
    covers: ({ what, request }) =>
      what.endsWith('RoleGrantPermission') && (request as { perm: { permType: number } }).perm.permType === 3,
  },
];

/** Requests that the sequences avoid because the two servers are known to differ, with the reason. */
export const EXCLUDED: Readonly<Record<string, string>> = {
  'a watch that starts at the compact revision': 'etcd 3.4 may or may not have dropped a deletion at that revision',
  'a hash during a compaction': 'if no key is left, etcd hashes the versions that it has not deleted yet',
  'a put that keeps the value or lease of a key deleted in the same transaction': 'etcd 3.4 crashes',
  'a proclamation by a leader key with revision 0': 'etcd accepts it if the key does not exist',
  'a permission that starts at the empty key':
    'it grants nothing in etcd, while Quorate treats it as starting at the first key',
  'a grant request without a permission': 'etcd 3.4 crashes',
};

export const accepted = (difference: Difference): KnownDifference | undefined =>
  KNOWN.find(({ covers }) => covers(difference));
