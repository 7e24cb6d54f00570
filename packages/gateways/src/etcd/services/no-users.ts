import { type AuthInfo, CoreError, type CoreUsers, type UserChange } from '@quorate/cluster/core';
import { GrpcCode, GrpcError } from '../grpc/status.ts';

const NOTHING: AuthInfo = { enabled: false, authRevision: 1, revision: 0, users: [], roles: [] };

/** The user store of a core without user support. It behaves like an etcd with no users and authentication disabled. */
export const NO_USERS: Omit<CoreUsers, 'as'> = {
  enabled: false,
  authRevision: 1,
  authenticate: () => Promise.reject(new CoreError('users-off', 'this server does not support users')),
  tokenFor: () => '',
  callerOf() {
    throw new CoreError('invalid-token', 'this server does not support users');
  },
  objectionToReading: () => undefined,
  async change({ action }: UserChange) {
    if (action === 'disable') return { revision: 0, authRevision: 1 };
    if (action === 'enable') throw new CoreError('no-root-user', 'this server does not support users');
    if (action === 'add-user' || action === 'add-role') {
      const message = 'etcdserver: this server does not support users and roles: every client has full access';
      throw new GrpcError(GrpcCode.unimplemented, message);
    }
    const isAboutRole = action === 'delete-role' || action === 'permit' || action === 'forbid';
    throw new CoreError(isAboutRole ? 'role-not-found' : 'user-not-found', 'this server does not support users');
  },
  async show({ user, role }) {
    if (user !== undefined) throw new CoreError('user-not-found', 'this server does not support users');
    if (role !== undefined) throw new CoreError('role-not-found', 'this server does not support users');
    return NOTHING;
  },
};
