/** The methods of etcd's Auth service, for `GrpcClient`. */
import type { MessageType } from '@quorate/gateways/etcd/grpc';
import * as auth from '@quorate/gateways/etcd/messages/auth';
import type * as kv from '@quorate/gateways/etcd/messages/kv';
import type { MethodRef } from './grpc-client.ts';

function method<Q, A>(name: string, request: MessageType<Q>, response: MessageType<A>): MethodRef<Q, A> {
  return { path: `/etcdserverpb.Auth/${name}`, request, response };
}

export const AUTH_ENABLE: MethodRef<auth.Nothing, kv.HeaderOnly> = method(
  'AuthEnable',
  auth.AuthEnableRequest,
  auth.AuthEnableResponse,
);
export const AUTH_DISABLE: MethodRef<auth.Nothing, kv.HeaderOnly> = method(
  'AuthDisable',
  auth.AuthDisableRequest,
  auth.AuthDisableResponse,
);
export const AUTH_STATUS: MethodRef<auth.Nothing, auth.AuthStatusResponse> = method(
  'AuthStatus',
  auth.AuthStatusRequest,
  auth.AuthStatusResponse,
);
/** Logs in. Pass the returned token in the `token` metadata of later calls. */
export const AUTHENTICATE: MethodRef<auth.AuthenticateRequest, auth.AuthenticateResponse> = method(
  'Authenticate',
  auth.AuthenticateRequest,
  auth.AuthenticateResponse,
);
export const USER_ADD: MethodRef<auth.AuthUserAddRequest, kv.HeaderOnly> = method(
  'UserAdd',
  auth.AuthUserAddRequest,
  auth.AuthUserAddResponse,
);
export const USER_GET: MethodRef<auth.UserName, auth.AuthUserGetResponse> = method(
  'UserGet',
  auth.AuthUserGetRequest,
  auth.AuthUserGetResponse,
);
export const USER_LIST: MethodRef<auth.Nothing, auth.AuthUserListResponse> = method(
  'UserList',
  auth.AuthUserListRequest,
  auth.AuthUserListResponse,
);
export const USER_DELETE: MethodRef<auth.UserName, kv.HeaderOnly> = method(
  'UserDelete',
  auth.AuthUserDeleteRequest,
  auth.AuthUserDeleteResponse,
);
export const USER_CHANGE_PASSWORD: MethodRef<auth.NameAndPassword, kv.HeaderOnly> = method(
  'UserChangePassword',
  auth.AuthUserChangePasswordRequest,
  auth.AuthUserChangePasswordResponse,
);
export const USER_GRANT_ROLE: MethodRef<auth.AuthUserGrantRoleRequest, kv.HeaderOnly> = method(
  'UserGrantRole',
  auth.AuthUserGrantRoleRequest,
  auth.AuthUserGrantRoleResponse,
);
export const USER_REVOKE_ROLE: MethodRef<auth.AuthUserRevokeRoleRequest, kv.HeaderOnly> = method(
  'UserRevokeRole',
  auth.AuthUserRevokeRoleRequest,
  auth.AuthUserRevokeRoleResponse,
);
export const ROLE_ADD: MethodRef<auth.UserName, kv.HeaderOnly> = method(
  'RoleAdd',
  auth.AuthRoleAddRequest,
  auth.AuthRoleAddResponse,
);
export const ROLE_GET: MethodRef<auth.RoleName, auth.AuthRoleGetResponse> = method(
  'RoleGet',
  auth.AuthRoleGetRequest,
  auth.AuthRoleGetResponse,
);
export const ROLE_LIST: MethodRef<auth.Nothing, auth.AuthRoleListResponse> = method(
  'RoleList',
  auth.AuthRoleListRequest,
  auth.AuthRoleListResponse,
);
export const ROLE_DELETE: MethodRef<auth.RoleName, kv.HeaderOnly> = method(
  'RoleDelete',
  auth.AuthRoleDeleteRequest,
  auth.AuthRoleDeleteResponse,
);
export const ROLE_GRANT_PERMISSION: MethodRef<auth.AuthRoleGrantPermissionRequest, kv.HeaderOnly> = method(
  'RoleGrantPermission',
  auth.AuthRoleGrantPermissionRequest,
  auth.AuthRoleGrantPermissionResponse,
);
export const ROLE_REVOKE_PERMISSION: MethodRef<auth.AuthRoleRevokePermissionRequest, kv.HeaderOnly> = method(
  'RoleRevokePermission',
  auth.AuthRoleRevokePermissionRequest,
  auth.AuthRoleRevokePermissionResponse,
);
