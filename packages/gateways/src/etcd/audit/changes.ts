/** Describes etcd calls with the protocol-independent command names of the audit log. */
import { type AuditEntry, auditedChange, auditedKey, CoreError } from '@quorate/cluster/core';
import type * as auth from '../messages/auth.ts';
import type { MemberAddRequest, MemberIdRequest } from '../messages/cluster.ts';
import type { LeaderKey } from '../messages/election.ts';
import type { CompactionRequest, DeleteRangeRequest, PutRequest, TxnRequest } from '../messages/kv.ts';
import type { LeaseId } from '../messages/lease.ts';
import { AlarmAction, type AlarmRequest, type MoveLeaderRequest } from '../messages/maintenance.ts';
import { toCoreTxn } from '../translate/requests.ts';

export type Change = Pick<AuditEntry, 'command' | 'about' | 'keys'> & {
  /** The user name given in a login attempt. */
  readonly user?: string;
};

// biome-ignore lint/suspicious/noExplicitAny: each function takes the request type of its own method.
type Describe = (request: any) => Change | undefined;

const user = (command: string): Describe => {
  return ({ name }: auth.UserName) => ({ command, about: `user ${name}` });
};
const member = (command: string): Describe => {
  return ({ id }: MemberIdRequest) => ({ command, about: `member ${id}` });
};
const lease = (command: string): Describe => {
  return ({ id }: LeaseId) => ({ command, ...(id === 0 ? {} : { about: `lease ${id}` }) });
};
const named = (command: string): Describe => {
  return ({ name }: { readonly name: Uint8Array }) => ({ command, keys: [auditedKey(name)] });
};
const withLeaderKey = (command: string): Describe => {
  return ({ leader }: { readonly leader: LeaderKey | undefined }) => ({
    command,
    ...(leader === undefined ? {} : { keys: [auditedKey(leader.key)] }),
  });
};

function txn(request: TxnRequest): Change | undefined {
  try {
    const change = auditedChange(toCoreTxn(request));
    return change && { command: 'txn', ...change };
  } catch (error) {
    // The transaction is invalid, and its handler will reject it with the same error.
    if (error instanceof CoreError) return { command: 'txn' };
    throw error;
  }
}

const DESCRIBERS: ReadonlyMap<string, Describe> = new Map<string, Describe>([
  ['/etcdserverpb.KV/Put', ({ key }: PutRequest) => ({ command: 'put', keys: [auditedKey(key)] })],
  [
    '/etcdserverpb.KV/DeleteRange',
    ({ key, rangeEnd }: DeleteRangeRequest) => ({ command: 'delete-range', keys: [auditedKey(key, rangeEnd)] }),
  ],
  ['/etcdserverpb.KV/Txn', txn],
  [
    '/etcdserverpb.KV/Compact',
    ({ revision }: CompactionRequest) => ({ command: 'compact', about: `revision ${revision}` }),
  ],
  ['/etcdserverpb.Lease/LeaseGrant', lease('lease-grant')],
  ['/etcdserverpb.Lease/LeaseRevoke', lease('lease-revoke')],
  [
    '/etcdserverpb.Maintenance/Alarm',
    ({ action, memberId }: AlarmRequest) =>
      action === AlarmAction.get ? undefined : { command: 'alarm', about: `member ${memberId}` },
  ],
  [
    '/etcdserverpb.Maintenance/MoveLeader',
    ({ targetId }: MoveLeaderRequest) => ({ command: 'move-leader', about: `member ${targetId}` }),
  ],
  ['/etcdserverpb.Maintenance/Snapshot', () => ({ command: 'snapshot' })],
  [
    '/etcdserverpb.Cluster/MemberAdd',
    ({ peerUrls }: MemberAddRequest) => ({ command: 'add-member', about: `member at ${peerUrls.join(', ')}` }),
  ],
  ['/etcdserverpb.Cluster/MemberRemove', member('remove-member')],
  ['/etcdserverpb.Cluster/MemberPromote', member('promote-member')],
  ['/etcdserverpb.Cluster/MemberUpdate', member('update-member')],
  ['/etcdserverpb.Auth/Authenticate', ({ name }: auth.AuthenticateRequest) => ({ command: 'login', user: name })],
  ['/etcdserverpb.Auth/AuthEnable', () => ({ command: 'enable' })],
  ['/etcdserverpb.Auth/AuthDisable', () => ({ command: 'disable' })],
  ['/etcdserverpb.Auth/UserAdd', user('add-user')],
  ['/etcdserverpb.Auth/UserDelete', user('delete-user')],
  ['/etcdserverpb.Auth/UserChangePassword', user('change-password')],
  [
    '/etcdserverpb.Auth/UserGrantRole',
    ({ user: name, role }: auth.AuthUserGrantRoleRequest) => ({
      command: 'grant-role',
      about: `user ${name}, role ${role}`,
    }),
  ],
  [
    '/etcdserverpb.Auth/UserRevokeRole',
    ({ name, role }: auth.AuthUserRevokeRoleRequest) => ({
      command: 'revoke-role',
      about: `user ${name}, role ${role}`,
    }),
  ],
  ['/etcdserverpb.Auth/RoleAdd', ({ name }: auth.UserName) => ({ command: 'add-role', about: `role ${name}` })],
  ['/etcdserverpb.Auth/RoleDelete', ({ role }: auth.RoleName) => ({ command: 'delete-role', about: `role ${role}` })],
  [
    '/etcdserverpb.Auth/RoleGrantPermission',
    ({ name, perm }: auth.AuthRoleGrantPermissionRequest) => ({
      command: 'permit',
      about: `role ${name}`,
      ...(perm === undefined ? {} : { keys: [auditedKey(perm.key, perm.rangeEnd)] }),
    }),
  ],
  [
    '/etcdserverpb.Auth/RoleRevokePermission',
    ({ role, key, rangeEnd }: auth.AuthRoleRevokePermissionRequest) => ({
      command: 'forbid',
      about: `role ${role}`,
      keys: [auditedKey(key, rangeEnd)],
    }),
  ],
  ['/v3lockpb.Lock/Lock', named('lock')],
  [
    '/v3lockpb.Lock/Unlock',
    ({ key }: { readonly key: Uint8Array }) => ({ command: 'unlock', keys: [auditedKey(key)] }),
  ],
  ['/v3electionpb.Election/Campaign', named('campaign')],
  ['/v3electionpb.Election/Proclaim', withLeaderKey('proclaim')],
  ['/v3electionpb.Election/Resign', withLeaderKey('resign')],
]);

/** Describes the change that a call makes. Returns undefined for a read-only call. */
export function changeOf(path: string, request: unknown): Change | undefined {
  return DESCRIBERS.get(path)?.(request);
}

/** Describes a read-only call that was denied. The command is the method name: `/etcdserverpb.KV/Range` is `range`. */
export function readOf(path: string, request: unknown): Change {
  const command = path
    .slice(path.lastIndexOf('/') + 1)
    .replace(/(?<=[a-z])(?=[A-Z])/g, '-')
    .toLowerCase();
  const { key, rangeEnd } = request as { readonly key?: unknown; readonly rangeEnd?: Uint8Array };
  return key instanceof Uint8Array ? { command, keys: [auditedKey(key, rangeEnd)] } : { command };
}
