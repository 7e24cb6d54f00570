/** `etcdserverpb` messages of the Auth service. */
import { bool, bytes, embedded, enumeration, repeated, string, stringList, uint64 } from '../protobuf/fields.ts';
import { type MessageType, message } from '../protobuf/message.ts';
import { type HeaderOnly, ResponseHeader } from './kv.ts';

export type Nothing = Record<never, never>;

const nothing = (name: string): MessageType<Nothing> => message(name, {});
const headerOnly = (name: string): MessageType<HeaderOnly> => message(name, { header: embedded(1, ResponseHeader) });

export const AuthEnableRequest: MessageType<Nothing> = nothing('AuthEnableRequest');
export const AuthEnableResponse: MessageType<HeaderOnly> = headerOnly('AuthEnableResponse');
export const AuthDisableRequest: MessageType<Nothing> = nothing('AuthDisableRequest');
export const AuthDisableResponse: MessageType<HeaderOnly> = headerOnly('AuthDisableResponse');

export interface AuthStatusResponse {
  readonly header: ResponseHeader | undefined;
  readonly enabled: boolean;
  readonly authRevision: number;
}
export const AuthStatusRequest: MessageType<Nothing> = nothing('AuthStatusRequest');
export const AuthStatusResponse: MessageType<AuthStatusResponse> = message('AuthStatusResponse', {
  header: embedded(1, ResponseHeader),
  enabled: bool(2),
  authRevision: uint64(3, 'authRevision'),
});

export interface AuthenticateRequest {
  readonly name: string;
  readonly password: string;
}
export const AuthenticateRequest: MessageType<AuthenticateRequest> = message('AuthenticateRequest', {
  name: string(1),
  password: string(2),
});

export interface AuthenticateResponse {
  readonly header: ResponseHeader | undefined;
  readonly token: string;
}
export const AuthenticateResponse: MessageType<AuthenticateResponse> = message('AuthenticateResponse', {
  header: embedded(1, ResponseHeader),
  token: string(2),
});

export interface AuthUserListResponse {
  readonly header: ResponseHeader | undefined;
  readonly users: readonly string[];
}
export const AuthUserListRequest: MessageType<Nothing> = nothing('AuthUserListRequest');
export const AuthUserListResponse: MessageType<AuthUserListResponse> = message('AuthUserListResponse', {
  header: embedded(1, ResponseHeader),
  users: stringList(2),
});

export interface AuthRoleListResponse {
  readonly header: ResponseHeader | undefined;
  readonly roles: readonly string[];
}
export const AuthRoleListRequest: MessageType<Nothing> = nothing('AuthRoleListRequest');
export const AuthRoleListResponse: MessageType<AuthRoleListResponse> = message('AuthRoleListResponse', {
  header: embedded(1, ResponseHeader),
  roles: stringList(2),
});

/** Permission type names, indexed by their enum value. */
export const PERMISSION_TYPES: readonly string[] = ['READ', 'WRITE', 'READWRITE'];

export interface Permission {
  readonly permType: number;
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}
export const Permission: MessageType<Permission> = message('Permission', {
  permType: enumeration(1, PERMISSION_TYPES, 'permType'),
  key: bytes(2),
  rangeEnd: bytes(3),
});

export interface UserAddOptions {
  readonly noPassword: boolean;
}
export const UserAddOptions: MessageType<UserAddOptions> = message('UserAddOptions', { noPassword: bool(1) });

export interface AuthUserAddRequest {
  readonly name: string;
  readonly password: string;
  readonly options: UserAddOptions | undefined;
}
export const AuthUserAddRequest: MessageType<AuthUserAddRequest> = message('AuthUserAddRequest', {
  name: string(1),
  password: string(2),
  options: embedded(3, UserAddOptions),
});
export const AuthUserAddResponse: MessageType<HeaderOnly> = headerOnly('AuthUserAddResponse');

export interface UserName {
  readonly name: string;
}
export const AuthUserGetRequest: MessageType<UserName> = message('AuthUserGetRequest', { name: string(1) });
export interface AuthUserGetResponse {
  readonly header: ResponseHeader | undefined;
  readonly roles: readonly string[];
}
export const AuthUserGetResponse: MessageType<AuthUserGetResponse> = message('AuthUserGetResponse', {
  header: embedded(1, ResponseHeader),
  roles: stringList(2),
});
export const AuthUserDeleteRequest: MessageType<UserName> = message('AuthUserDeleteRequest', { name: string(1) });
export const AuthUserDeleteResponse: MessageType<HeaderOnly> = headerOnly('AuthUserDeleteResponse');

export interface NameAndPassword {
  readonly name: string;
  readonly password: string;
}
export const AuthUserChangePasswordRequest: MessageType<NameAndPassword> = message('AuthUserChangePasswordRequest', {
  name: string(1),
  password: string(2),
});
export const AuthUserChangePasswordResponse: MessageType<HeaderOnly> = headerOnly('AuthUserChangePasswordResponse');

export interface AuthUserGrantRoleRequest {
  readonly user: string;
  readonly role: string;
}
export const AuthUserGrantRoleRequest: MessageType<AuthUserGrantRoleRequest> = message('AuthUserGrantRoleRequest', {
  user: string(1),
  role: string(2),
});
export const AuthUserGrantRoleResponse: MessageType<HeaderOnly> = headerOnly('AuthUserGrantRoleResponse');

export interface AuthUserRevokeRoleRequest {
  readonly name: string;
  readonly role: string;
}
export const AuthUserRevokeRoleRequest: MessageType<AuthUserRevokeRoleRequest> = message('AuthUserRevokeRoleRequest', {
  name: string(1),
  role: string(2),
});
export const AuthUserRevokeRoleResponse: MessageType<HeaderOnly> = headerOnly('AuthUserRevokeRoleResponse');

export const AuthRoleAddRequest: MessageType<UserName> = message('AuthRoleAddRequest', { name: string(1) });
export const AuthRoleAddResponse: MessageType<HeaderOnly> = headerOnly('AuthRoleAddResponse');

export interface RoleName {
  readonly role: string;
}
export const AuthRoleGetRequest: MessageType<RoleName> = message('AuthRoleGetRequest', { role: string(1) });
export interface AuthRoleGetResponse {
  readonly header: ResponseHeader | undefined;
  readonly perm: readonly Permission[];
}
export const AuthRoleGetResponse: MessageType<AuthRoleGetResponse> = message('AuthRoleGetResponse', {
  header: embedded(1, ResponseHeader),
  perm: repeated(2, Permission),
});
export const AuthRoleDeleteRequest: MessageType<RoleName> = message('AuthRoleDeleteRequest', { role: string(1) });
export const AuthRoleDeleteResponse: MessageType<HeaderOnly> = headerOnly('AuthRoleDeleteResponse');

export interface AuthRoleGrantPermissionRequest {
  readonly name: string;
  readonly perm: Permission | undefined;
}
export const AuthRoleGrantPermissionRequest: MessageType<AuthRoleGrantPermissionRequest> = message(
  'AuthRoleGrantPermissionRequest',
  { name: string(1), perm: embedded(2, Permission) },
);
export const AuthRoleGrantPermissionResponse: MessageType<HeaderOnly> = headerOnly('AuthRoleGrantPermissionResponse');

export interface AuthRoleRevokePermissionRequest {
  readonly role: string;
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}
export const AuthRoleRevokePermissionRequest: MessageType<AuthRoleRevokePermissionRequest> = message(
  'AuthRoleRevokePermissionRequest',
  { role: string(1), key: bytes(2), rangeEnd: bytes(3) },
);
export const AuthRoleRevokePermissionResponse: MessageType<HeaderOnly> = headerOnly('AuthRoleRevokePermissionResponse');
