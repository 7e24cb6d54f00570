import { type AuthInfo, CoreError, type CoreUsers, type UserChange } from '@quorate/cluster/core';
import { GrpcCode, GrpcError } from '../grpc/status.ts';

const NOTHING: AuthInfo = { enabled: false, authRevision: 1, revision: 0, users: [], roles: [] };

/** What a core that keeps none says of users: what an etcd says that has none, and whose authentication is off. */
export const NO_USERS: Omit<CoreUsers, 'as'> = {
  enabled: false,
  authRevision: 1,
  authenticate: () => Promise.reject(new CoreError('users-off', 'there are no users here')),
  tokenFor: () => '',
  callerOf() {
    throw new CoreError('invalid-token', 'there are no users here');
  },
  objectionToReading: () => undefined,
  async change({ action }: UserChange) {
    if (action === 'disable') return { revision: 0, authRevision: 1 };
    if (action === 'enable') throw new CoreError('no-root-user', 'there are no users here');
    if (action === 'add-user' || action === 'add-role') {
      const message = 'etcdserver: this server keeps no users and roles: whoever can connect may do everything';
      throw new GrpcError(GrpcCode.unimplemented, message);
    }
    const isAboutRole = action === 'delete-role' || action === 'permit' || action === 'forbid';
    throw new CoreError(isAboutRole ? 'role-not-found' : 'user-not-found', 'there are no users here');
  },
  async show({ user, role }) {
    if (user !== undefined) throw new CoreError('user-not-found', 'there are no users here');
    if (role !== undefined) throw new CoreError('role-not-found', 'there are no users here');
    return NOTHING;
  },
};
