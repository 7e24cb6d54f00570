/**
 * The reference model of users, roles and permissions, based on etcd's documentation. It follows the log and decides
 * whether each command must be rejected at its position. It also keeps the history of permissions, to check requests
 * that are not logged.
 */
import type { Caller, UserChange } from '@quorate/cluster/core';
import type { Command } from '@quorate/cluster/core/codec';
import { textOf } from '../oracle/answers.ts';
import { isPermitted, type Rule } from './permitted.ts';

type UsersCommand = Extract<Command, { kind: 'users' }>;
type TxnCommand = Extract<Command, { kind: 'txn' }>;
type Operation = TxnCommand['success'][number];

export type Refusal = 'user-empty' | 'invalid-token' | 'permission-denied';

interface User {
  readonly hash: string;
  /** The value of `Rights.changes` when the password was set. */
  readonly since: number;
  readonly roles: readonly string[];
}

/** An immutable snapshot of all users, roles and permissions. */
export interface Rights {
  readonly enabled: boolean;
  /** A counter that increases with each change to users, roles or permissions. */
  readonly changes: number;
  readonly users: ReadonlyMap<string, User>;
  readonly roles: ReadonlyMap<string, readonly Rule[]>;
}

const ROOT = 'root';
/** Internal commands of cluster members, which need no authentication. */
const INTERNAL_COMMANDS: readonly Command['kind'][] = [
  'lease-epoch',
  'common-version',
  'advance',
  'member-put',
  'member-remove',
  'session-open',
  'session-close',
];
const ALLOWED_FOR_ANY_USER: readonly Command['kind'][] = ['lease-grant', 'compact', 'session-open', 'session-close'];

export function isRoot({ users }: Rights, name: string): boolean {
  return users.get(name)?.roles.includes(ROOT) === true;
}

/** Checks whether the user's combined roles permit `access` to every key in the range. */
export function may(
  rights: Rights,
  name: string,
  access: 'read' | 'write',
  from: string,
  to?: string | undefined,
): boolean {
  if (isRoot(rights, name)) return true;
  const roles = rights.users.get(name)?.roles ?? [];
  return isPermitted(
    roles.flatMap((role) => rights.roles.get(role) ?? []),
    access,
    from,
    to,
  );
}

export class ReferenceUsers {
  #rights: Rights = { enabled: false, changes: 1, users: new Map(), roles: new Map() };
  /** Every past state of the permissions, with the log position at which it took effect. */
  readonly #history: { readonly from: number; readonly rights: Rights }[] = [{ from: 0, rights: this.#rights }];
  readonly #commands: { readonly position: number; readonly text: string }[] = [];

  /** True if `holds` is true for the permissions at any log position from `first` to `last`. */
  ever(first: number, last: number, holds: (rights: Rights) => boolean): boolean {
    for (let i = this.#history.length - 1; i >= 0; i--) {
      const { from, rights } = this.#history[i]!;
      if (from <= last && holds(rights)) return true;
      if (from <= first) return false;
    }
    return false;
  }

  /** Returns the position of the first matching command after position `after`, if any. */
  positionOf(change: UserChange, after: number): number | undefined {
    const text = textOfChange(change);
    return this.#commands.find((command) => command.position > after && command.text === text)?.position;
  }

  /** Returns the reason to reject the command now, if any. `keysOf` lists the keys attached to a lease. */
  rejectionOf(
    caller: Caller | undefined,
    command: Command,
    keysOf: (lease: number) => readonly string[],
  ): Refusal | undefined {
    const rights = this.#rights;
    if (!rights.enabled || caller?.name === '') return undefined;
    if (caller === undefined) return INTERNAL_COMMANDS.includes(command.kind) ? undefined : 'user-empty';
    if (!this.isPresent(caller)) return 'invalid-token';
    const check = new CommandCheck(rights, caller.name, keysOf);
    return isRoot(rights, caller.name) || check.permits(command) ? undefined : 'permission-denied';
  }

  get enabled(): boolean {
    return this.#rights.enabled;
  }

  /** True if the caller's user exists and its password has not changed since the caller logged in. */
  isPresent({ name, generation }: Caller): boolean {
    return this.#rights.users.get(name)?.since === generation;
  }

  /** Applies a permitted command. Returns true if it changed anything. */
  apply(command: UsersCommand, position: number): boolean {
    this.#commands.push({ position, text: textOfChange(command) });
    const rights = changed(this.#rights, command);
    if (rights === this.#rights) return false;
    this.#rights = rights;
    this.#history.push({ from: position, rights });
    return true;
  }
}

function textOfChange({ action, user, role }: Pick<UserChange, 'action' | 'user' | 'role'>): string {
  return `${action} ${user ?? ''} ${role ?? ''}`;
}

/** etcd's permission rules for each kind of request, for one non-root user. */
class CommandCheck {
  readonly #keysOf: (lease: number) => readonly string[];
  readonly #may: (access: 'read' | 'write', key: Uint8Array, rangeEnd?: Uint8Array | undefined) => boolean;
  readonly #mayWrite: (key: string) => boolean;

  constructor(rights: Rights, name: string, keysOf: (lease: number) => readonly string[]) {
    this.#keysOf = keysOf;
    this.#mayWrite = (key) => may(rights, name, 'write', key);
    this.#may = (access, key, rangeEnd) =>
      may(rights, name, access, textOf(key), rangeEnd?.length ? textOf(rangeEnd) : undefined);
  }

  permits(command: Command): boolean {
    switch (command.kind) {
      case 'put':
      case 'delete-range':
      case 'txn':
        return this.#permitsPart(command);
      case 'add':
        return this.#may('write', command.key) && this.#may('read', command.key);
      case 'lease-revoke':
        return this.#mayRevoke(command.id);
      default:
        return ALLOWED_FOR_ANY_USER.includes(command.kind);
    }
  }

  #permitsPart(part: Operation): boolean {
    switch (part.kind) {
      case 'range':
        return this.#may('read', part.key, part.rangeEnd);
      case 'put':
        return this.#mayChange(part) && this.#mayRevoke(part.lease ?? 0);
      case 'delete-range':
        return this.#mayChange(part);
      case 'txn':
        return (
          part.compare.every(({ key, rangeEnd }) => this.#may('read', key, rangeEnd)) &&
          [...part.success, ...part.failure].every((each) => this.#permitsPart(each))
        );
    }
  }

  /** Requesting the previous value also requires read permission. */
  #mayChange({ key, rangeEnd, prevKv }: { key: Uint8Array; rangeEnd?: Uint8Array | undefined; prevKv?: boolean }) {
    return this.#may('write', key, rangeEnd) && (prevKv !== true || this.#may('read', key, rangeEnd));
  }

  /** Revoking a lease deletes its keys, so it requires write permission on all of them. */
  #mayRevoke(lease: number): boolean {
    return this.#keysOf(lease).every(this.#mayWrite);
  }
}

/** Applies a command to `rights`. Returns the same object if the command is rejected or changes nothing. */
function changed(rights: Rights, command: UsersCommand): Rights {
  const { enabled, users, roles, changes } = rights;
  const { action, user: name, role, secret } = command;
  const user = users.get(name);
  const next = { ...rights, changes: changes + 1 };
  const withUser = (to: User | undefined): Rights => ({ ...next, users: withEntry(users, name, to) });
  const isProtectedRoot = enabled && name === ROOT;
  switch (action) {
    case 'enable':
      // Enabling is the only change that does not increment `changes`.
      return enabled || !isRoot(rights, ROOT) ? rights : { ...rights, enabled: true };
    case 'disable':
      return enabled ? { ...next, enabled: false } : rights;
    case 'add-user':
      return name === '' || user !== undefined ? rights : withUser({ hash: secret, since: next.changes, roles: [] });
    case 'delete-user':
      return user === undefined || isProtectedRoot ? rights : withUser(undefined);
    case 'change-password':
      return user === undefined ? rights : withUser({ ...user, hash: secret, since: next.changes });
    case 'grant-role':
      if (user === undefined || user.roles.includes(role) || !(role === ROOT || roles.has(role))) return rights;
      return withUser({ ...user, roles: [...user.roles, role] });
    case 'revoke-role':
      if (user?.roles.includes(role) !== true || (isProtectedRoot && role === ROOT)) return rights;
      return withUser({ ...user, roles: user.roles.filter((other) => other !== role) });
    case 'add-role':
      return role === '' || roles.has(role) ? rights : { ...next, roles: withEntry(roles, role, []) };
    case 'delete-role':
      return !roles.has(role) || (enabled && role === ROOT) ? rights : withoutRole(next, role);
    case 'permit':
    case 'forbid':
      return withRule(rights, next, command);
  }
}

function withoutRole(rights: Rights, role: string): Rights {
  const users = Array.from(rights.users, ([name, user]): [string, User] => [
    name,
    { ...user, roles: user.roles.filter((other) => other !== role) },
  ]);
  return { ...rights, users: new Map(users), roles: withEntry(rights.roles, role, undefined) };
}

/** Adds or removes a rule. A role has at most one rule per range. */
function withRule(rights: Rights, next: Rights, { action, role, permission }: UsersCommand): Rights {
  const rules = rights.roles.get(role);
  if (rules === undefined || permission === undefined) return rights;
  const { access, key, rangeEnd } = permission;
  const rule: Rule = { access, from: textOf(key), to: rangeEnd?.length ? textOf(rangeEnd) : undefined };
  const others = rules.filter(({ from, to }) => from !== rule.from || to !== rule.to);
  if (action === 'forbid' && others.length === rules.length) return rights;
  return { ...next, roles: withEntry(rights.roles, role, action === 'permit' ? [...others, rule] : others) };
}

function withEntry<T>(map: ReadonlyMap<string, T>, key: string, value: T | undefined): ReadonlyMap<string, T> {
  const copy = new Map(map);
  if (value === undefined) copy.delete(key);
  else copy.set(key, value);
  return copy;
}
