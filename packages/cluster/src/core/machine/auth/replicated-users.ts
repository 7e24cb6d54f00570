import { compareBytes } from '../../../protocol/compare-bytes.ts';
import type { CoreError } from '../../../protocol/errors.ts';
import { coreError } from '../../../protocol/messages.ts';
import { type Caller, type Permission, ROOT, type RoleInfo, type UsersCommand } from '../../../protocol/users.ts';
import { type KeyRange, keyRange } from '../keys/key-range.ts';
import { PermittedRanges } from './permitted-ranges.ts';

/** These limits are not options, because they must be equal on all members. */
const USERS_MAX = 10_000;
const ROLES_MAX = 10_000;
const PERMISSIONS_MAX = 10_000;

export interface User {
  readonly name: string;
  /** The password hash, or empty for a user without a password. */
  readonly hash: string;
  /** Role names, sorted. */
  readonly roles: readonly string[];
  /** The `authRevision` at which the password was set. Logins from another generation are invalid. */
  readonly generation: number;
}

interface Allowed {
  readonly read: PermittedRanges;
  readonly write: PermittedRanges;
}

const NOTHING: Allowed = { read: new PermittedRanges([]), write: new PermittedRanges([]) };
/** The implicit permission of the `root` role. It is shown but never stored. */
const EVERYTHING: Permission = { access: 'read-write', key: new Uint8Array(0), rangeEnd: new Uint8Array(1) };

/** The replicated users and roles, with etcd's rules. */
export class ReplicatedUsers {
  readonly #users = new Map<string, User>();
  readonly #roles = new Map<string, readonly Permission[]>();
  /** A cache of the combined permissions of each user's roles. */
  readonly #allowed = new Map<string, Allowed>();
  /** Whether authentication is enabled. */
  enabled = false;
  /** Increases with each change to users and roles. */
  authRevision = 1;
  /** The key for signing tokens. Empty until authentication is enabled, or while no imported user has a password. */
  secret = '';
  /** Replaced on every change, including loading a snapshot, so that observers can detect changes by identity. */
  edition: object = {};

  /** Whether no user or role was ever created, so that snapshots can omit this state. */
  get isUnused(): boolean {
    return this.authRevision === 1;
  }

  /** Whether the signing key was derived from a backup, and is therefore known to anyone who has read that backup. */
  get hasKnownSecret(): boolean {
    if (!this.enabled || this.secret === '') return false;
    for (const { hash } of this.#users.values()) if (hash === this.secret) return true;
    return false;
  }

  user(name: string): User | undefined {
    return this.#users.get(name);
  }

  /** All users, sorted by name. */
  get users(): readonly User[] {
    return [...this.#users.values()].sort(byName);
  }

  get roles(): readonly RoleInfo[] {
    return Array.from(this.#roles, ([name, permissions]) => ({ name, permissions })).sort(byName);
  }

  role(name: string): RoleInfo | undefined {
    const permissions = this.#roles.get(name);
    if (permissions === undefined) return undefined;
    return { name, permissions: name === ROOT ? [EVERYTHING] : permissions };
  }

  /** Loads a user or role from a snapshot. */
  load(part: User | RoleInfo): void {
    if ('permissions' in part) this.#roles.set(part.name, part.permissions);
    else this.#users.set(part.name, part);
  }

  // --- Permission checks

  /** Whether the user has been deleted, or has changed password, since authenticating. */
  isStale({ name, generation }: Caller): boolean {
    return this.#users.get(name)?.generation !== generation;
  }

  isRoot({ name }: Caller): boolean {
    return this.#users.get(name)?.roles.includes(ROOT) === true;
  }

  hasRole({ name }: Caller, role: string): boolean {
    return this.#users.get(name)?.roles.includes(role) === true;
  }

  may(caller: Caller, access: 'read' | 'write', key: Uint8Array, rangeEnd?: Uint8Array | undefined): boolean {
    return this.mayIn(caller, access, keyRange(key, rangeEnd));
  }

  mayIn(caller: Caller, access: 'read' | 'write', range: KeyRange): boolean {
    return this.isRoot(caller) || this.#allowedTo(caller.name)[access].covers(range);
  }

  #allowedTo(name: string): Allowed {
    const known = this.#allowed.get(name);
    if (known !== undefined) return known;
    const user = this.#users.get(name);
    if (user === undefined) return NOTHING;
    const permissions = user.roles.flatMap((role) => this.#roles.get(role) ?? []);
    const allowed = {
      read: new PermittedRanges(permissions.filter(({ access }) => access !== 'write')),
      write: new PermittedRanges(permissions.filter(({ access }) => access !== 'read')),
    };
    this.#allowed.set(name, allowed);
    return allowed;
  }

  // --- Changes

  /** Applies a change. Returns an error, with the state unchanged, or `undefined`. */
  change(command: UsersCommand): CoreError | undefined {
    const { action, user, role } = command;
    switch (action) {
      case 'enable':
        return this.#enable(command.secret);
      case 'disable':
        if (!this.enabled) return undefined;
        this.enabled = false;
        return this.#changed();
      case 'add-user':
        return this.#addUser(user, command.secret);
      case 'add-role':
        if (role === '') return coreError('role-empty');
        if (this.#roles.has(role)) return coreError('role-exists');
        if (this.#roles.size >= ROLES_MAX) return full(`${ROLES_MAX} roles`);
        this.#roles.set(role, []);
        return this.#changed();
      case 'delete-role':
        return this.#deleteRole(role);
      case 'permit':
      case 'forbid':
        return this.#changePermission(command);
      default:
        return this.#changeUser(command);
    }
  }

  #changed(): undefined {
    this.#allowed.clear();
    this.edition = {};
    this.authRevision += 1;
    return undefined;
  }

  #enable(secret: string): CoreError | undefined {
    if (this.enabled) return undefined;
    const root = this.#users.get(ROOT);
    if (root === undefined) return coreError('no-root-user');
    if (!root.roles.includes(ROOT)) return coreError('no-root-role');
    this.secret = secret;
    this.enabled = true;
    this.edition = {};
    return undefined;
  }

  #addUser(name: string, hash: string): CoreError | undefined {
    if (name === '') return coreError('user-empty');
    if (this.#users.has(name)) return coreError('user-exists');
    if (this.#users.size >= USERS_MAX) return full(`${USERS_MAX} users`);
    this.#changed();
    this.#setPassword({ name, hash, roles: [], generation: this.authRevision });
    return undefined;
  }

  #setPassword(user: User): void {
    this.#users.set(user.name, user);
    // An import whose users all use certificates has no signing key yet.
    if (this.enabled && this.secret === '') this.secret = user.hash;
  }

  #changeUser({ action, user: name, role, secret }: UsersCommand): CoreError | undefined {
    const isVital = this.enabled && name === ROOT;
    if (isVital && (action === 'delete-user' || (action === 'revoke-role' && role === ROOT))) {
      return coreError('root-needed');
    }
    const user = this.#users.get(name);
    if (user === undefined) return coreError('user-not-found');
    switch (action) {
      case 'delete-user':
        this.#users.delete(name);
        return this.#changed();
      case 'change-password':
        this.#changed();
        this.#setPassword({ ...user, hash: secret, generation: this.authRevision });
        return undefined;
      case 'grant-role':
        if (role !== ROOT && !this.#roles.has(role)) return coreError('role-not-found');
        if (user.roles.includes(role)) return undefined;
        this.#users.set(name, { ...user, roles: [...user.roles, role].sort() });
        return this.#changed();
      default:
        if (!user.roles.includes(role)) return coreError('role-not-granted');
        this.#users.set(name, { ...user, roles: user.roles.filter((other) => other !== role) });
        return this.#changed();
    }
  }

  #deleteRole(role: string): CoreError | undefined {
    if (this.enabled && role === ROOT) return coreError('root-needed');
    if (!this.#roles.delete(role)) return coreError('role-not-found');
    for (const user of this.#users.values()) {
      if (user.roles.includes(role)) {
        this.#users.set(user.name, { ...user, roles: user.roles.filter((other) => other !== role) });
      }
    }
    return this.#changed();
  }

  #changePermission({ action, role, permission }: UsersCommand): CoreError | undefined {
    const permissions = this.#roles.get(role);
    if (permissions === undefined) return coreError('role-not-found');
    if (permission === undefined) return coreError('invalid-request', { detail: 'a permission is missing' });
    const place = placeOf(permission);
    const at = permissions.findIndex((other) => placeOf(other) === place);
    if (action === 'forbid' && at < 0) return coreError('permission-not-granted');
    if (action === 'permit' && at < 0 && permissions.length >= PERMISSIONS_MAX) {
      return full(`${PERMISSIONS_MAX} permissions in this role`);
    }
    this.#roles.set(role, changed(permissions, at, action === 'permit' ? permission : undefined));
    return this.#changed();
  }
}

/**
 * Replaces the permission at `at`, or inserts it in key order if `at` is negative. Without `permission`, removes it.
 */
function changed(
  permissions: readonly Permission[],
  at: number,
  permission: Permission | undefined,
): readonly Permission[] {
  if (permission === undefined) return permissions.toSpliced(at, 1);
  return at < 0 ? [...permissions, permission].sort(byKey) : permissions.with(at, permission);
}

function full(what: string): CoreError {
  return coreError('too-many-requests', { detail: `there are ${what} already` });
}

function byName(a: { readonly name: string }, b: { readonly name: string }): number {
  return a.name < b.name ? -1 : a.name > b.name ? 1 : 0;
}

function placeOf({ key, rangeEnd }: Permission): string {
  const { low, high, single } = keyRange(key, rangeEnd);
  return `${low.length}:${low}${single ? '' : `-${high ?? ''}`}`;
}

/** Sorts by key only. As in etcd, permissions with the same key keep their insertion order. */
function byKey(a: Permission, b: Permission): number {
  return compareBytes(a.key, b.key);
}
