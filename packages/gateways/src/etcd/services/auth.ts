/** etcd's Auth service. */
import type { Core, CoreUsers, UserChange } from '@quorate/cluster/core';
import type { Method, UnaryMethod } from '../grpc/method.ts';
import * as pb from '../messages/auth.ts';
import type { HeaderOnly, ResponseHeader } from '../messages/kv.ts';
import type { MessageType } from '../protobuf/message.ts';
import { permissionFrom, toPermission } from '../translate/permissions.ts';
import { callOptions, type Headers } from './call-support.ts';
import { NO_USERS } from './no-users.ts';

type Users = Omit<CoreUsers, 'as'>;

/**
 * Returns a header for `revision`. A core without user support (`NO_USERS`) reports revision 0, which is replaced by
 * the current revision.
 */
function headerAt(headers: Headers, revision: number): ResponseHeader {
  return revision === 0 ? headers.now() : headers.at(revision);
}

export function authService(core: Core, headers: Headers): [path: string, method: Method][] {
  const users = core.users ?? NO_USERS;
  return [authenticate(users, headers), ...changes(users, headers), ...views(users, headers)];
}

/**
 * The login method. Clients with credentials call it first, and continue without a token if authentication is disabled.
 */
function authenticate(users: Users, headers: Headers): [path: string, method: Method] {
  const method: UnaryMethod<pb.AuthenticateRequest, pb.AuthenticateResponse> = {
    kind: 'unary',
    request: pb.AuthenticateRequest,
    response: pb.AuthenticateResponse,
    async handle({ name, password }, context) {
      const caller = await users.authenticate(name, password, context.caller?.address ?? '');
      return { header: headers.now(), token: users.tokenFor(caller) };
    },
  };
  return ['/etcdserverpb.Auth/Authenticate', method];
}

function changes(users: Users, headers: Headers): [path: string, method: Method][] {
  const change = <Q>(
    name: string,
    request: MessageType<Q>,
    response: MessageType<HeaderOnly>,
    changeOf: (request: Q) => UserChange,
  ): [path: string, method: Method] => {
    const method: UnaryMethod<Q, HeaderOnly> = {
      kind: 'unary',
      request,
      response,
      async handle(asked, context) {
        const { revision } = await users.change(changeOf(asked), callOptions(context));
        return { header: headerAt(headers, revision) };
      },
    };
    return [`/etcdserverpb.Auth/${name}`, method];
  };
  return [
    change('AuthEnable', pb.AuthEnableRequest, pb.AuthEnableResponse, () => ({ action: 'enable' })),
    change('AuthDisable', pb.AuthDisableRequest, pb.AuthDisableResponse, () => ({ action: 'disable' })),
    change('UserAdd', pb.AuthUserAddRequest, pb.AuthUserAddResponse, ({ name, password, options }) => ({
      action: 'add-user',
      user: name,
      password: options?.noPassword === true ? undefined : password,
    })),
    change('UserDelete', pb.AuthUserDeleteRequest, pb.AuthUserDeleteResponse, ({ name }) => ({
      action: 'delete-user',
      user: name,
    })),
    change(
      'UserChangePassword',
      pb.AuthUserChangePasswordRequest,
      pb.AuthUserChangePasswordResponse,
      ({ name, password }) => ({ action: 'change-password', user: name, password }),
    ),
    change('UserGrantRole', pb.AuthUserGrantRoleRequest, pb.AuthUserGrantRoleResponse, ({ user, role }) => ({
      action: 'grant-role',
      user,
      role,
    })),
    change('UserRevokeRole', pb.AuthUserRevokeRoleRequest, pb.AuthUserRevokeRoleResponse, ({ name, role }) => ({
      action: 'revoke-role',
      user: name,
      role,
    })),
    change('RoleAdd', pb.AuthRoleAddRequest, pb.AuthRoleAddResponse, ({ name }) => ({
      action: 'add-role',
      role: name,
    })),
    change('RoleDelete', pb.AuthRoleDeleteRequest, pb.AuthRoleDeleteResponse, ({ role }) => ({
      action: 'delete-role',
      role,
    })),
    change(
      'RoleGrantPermission',
      pb.AuthRoleGrantPermissionRequest,
      pb.AuthRoleGrantPermissionResponse,
      ({ name, perm }) => ({ action: 'permit', role: name, permission: perm && permissionFrom(perm) }),
    ),
    change(
      'RoleRevokePermission',
      pb.AuthRoleRevokePermissionRequest,
      pb.AuthRoleRevokePermissionResponse,
      ({ role, key, rangeEnd }) => ({ action: 'forbid', role, permission: { access: 'read', key, rangeEnd } }),
    ),
  ];
}

function views(users: Users, headers: Headers): [path: string, method: Method][] {
  const status: UnaryMethod<pb.Nothing, pb.AuthStatusResponse> = {
    kind: 'unary',
    request: pb.AuthStatusRequest,
    response: pb.AuthStatusResponse,
    async handle() {
      const { enabled, authRevision } = users;
      return { header: headers.now(), enabled, authRevision };
    },
  };
  const userList: UnaryMethod<pb.Nothing, pb.AuthUserListResponse> = {
    kind: 'unary',
    request: pb.AuthUserListRequest,
    response: pb.AuthUserListResponse,
    async handle(_request, context) {
      const shown = await users.show({}, callOptions(context));
      return { header: headerAt(headers, shown.revision), users: shown.users.map(({ name }) => name) };
    },
  };
  const roleList: UnaryMethod<pb.Nothing, pb.AuthRoleListResponse> = {
    kind: 'unary',
    request: pb.AuthRoleListRequest,
    response: pb.AuthRoleListResponse,
    async handle(_request, context) {
      const { roles, revision } = await users.show({}, callOptions(context));
      return { header: headerAt(headers, revision), roles: roles.map(({ name }) => name) };
    },
  };
  const userGet: UnaryMethod<pb.UserName, pb.AuthUserGetResponse> = {
    kind: 'unary',
    request: pb.AuthUserGetRequest,
    response: pb.AuthUserGetResponse,
    async handle({ name }, context) {
      const shown = await users.show({ user: name }, callOptions(context));
      return { header: headerAt(headers, shown.revision), roles: shown.users[0]!.roles };
    },
  };
  const roleGet: UnaryMethod<pb.RoleName, pb.AuthRoleGetResponse> = {
    kind: 'unary',
    request: pb.AuthRoleGetRequest,
    response: pb.AuthRoleGetResponse,
    async handle({ role }, context) {
      const { roles, revision } = await users.show({ role }, callOptions(context));
      const perm = roles[0]!.permissions.map(toPermission);
      return { header: headerAt(headers, revision), perm };
    },
  };
  return [
    ['/etcdserverpb.Auth/AuthStatus', status],
    ['/etcdserverpb.Auth/UserList', userList],
    ['/etcdserverpb.Auth/RoleList', roleList],
    ['/etcdserverpb.Auth/UserGet', userGet],
    ['/etcdserverpb.Auth/RoleGet', roleGet],
  ];
}
