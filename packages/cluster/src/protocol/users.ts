/**
 * The kind of access that a permission grants. As in etcd, users have roles, and roles have permissions on key ranges.
 */

export type Access = 'read' | 'write' | 'read-write';

/** Access to a key or a range of keys. */
export interface Permission {
  readonly access: Access;
  readonly key: Uint8Array;
  /** The exclusive end of the range. Absent or empty selects the single key; `[0]` selects all keys from `key` on. */
  readonly rangeEnd?: Uint8Array | undefined;
}

/**
 * An authenticated user. `generation` changes with the password, so that a change or deletion invalidates the login.
 */
export interface Caller {
  readonly name: string;
  readonly generation: number;
}

/** The kinds of change to users, roles and authentication. */
export type UserAction =
  | 'enable'
  | 'disable'
  | 'add-user'
  | 'delete-user'
  | 'change-password'
  | 'grant-role'
  | 'revoke-role'
  | 'add-role'
  | 'delete-role'
  | 'permit'
  | 'forbid';

/**
 * The origin of a request: a user authenticated by password, the name in a client certificate, or `undefined`
 * (anonymous).
 */
export type Principal = Caller | string | undefined;

/**
 * A change to a user or role, or enabling or disabling authentication. Omit the fields that the action does not use.
 */
export interface UserChange {
  readonly action: UserAction;
  readonly user?: string | undefined;
  readonly role?: string | undefined;
  /** For `add-user` and `change-password`. A user without a password can authenticate only with a certificate. */
  readonly password?: string | undefined;
  /** For `permit` and `forbid`. `forbid` uses only the range. */
  readonly permission?: Permission | undefined;
}

/** A user or role change as it is stored in the log, which never contains a plain password. */
export interface UsersCommand {
  readonly kind: 'users';
  readonly action: UserAction;
  readonly user: string;
  readonly role: string;
  /** The password hash, or empty for a user without a password. For `enable`, the new key for signing tokens. */
  readonly secret: string;
  readonly permission?: Permission | undefined;
}
export interface UsersResponse {
  readonly kind: 'users';
  readonly revision: number;
  readonly authRevision: number;
}

/** A user and the names of its roles. */
export interface UserInfo {
  readonly name: string;
  readonly roles: readonly string[];
}
/** A role and its permissions. */
export interface RoleInfo {
  readonly name: string;
  readonly permissions: readonly Permission[];
}
/** The authentication status, with the requested users and roles. */
export interface AuthInfo {
  /** Whether authentication is enabled. */
  readonly enabled: boolean;
  /** Increases with each change to users and roles, starting at 1. */
  readonly authRevision: number;
  /** The revision of the key space. */
  readonly revision: number;
  readonly users: readonly UserInfo[];
  readonly roles: readonly RoleInfo[];
}

/** Selects one user or one role to show. If both are absent, everything is shown. */
export interface UserSubject {
  readonly user?: string | undefined;
  readonly role?: string | undefined;
}

/** The name of the user and role that have every permission implicitly. */
export const ROOT = 'root';
