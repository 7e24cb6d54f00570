/**
 * A second, plain implementation of users, roles and permissions, from what etcd's documentation says of them. It is fed with the log, and says of each
 * command whether it had to be refused at its place there; and for what is in no log, what was permitted when.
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
  /** The count of changes at which the password was set. */
  readonly since: number;
  readonly roles: readonly string[];
}

/** Who may do what, between two changes of it. */
export interface Rights {
  readonly enabled: boolean;
  readonly changes: number;
  readonly users: ReadonlyMap<string, User>;
  readonly roles: ReadonlyMap<string, readonly Rule[]>;
}

const ROOT = 'root';
/** What members do of their own accord needs no name. */
const OF_MEMBERS: readonly Command['kind'][] = [
  'lease-epoch',
  'common-version',
  'advance',
  'member-put',
  'member-remove',
  'session-open',
  'session-close',
];
const OF_ANY_USER: readonly Command['kind'][] = ['lease-grant', 'compact', 'session-open', 'session-close'];

export function isRoot({ users }: Rights, name: string): boolean {
  return users.get(name)?.roles.includes(ROOT) === true;
}

/** Every key of the range, by all roles of that user together. */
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
  /** With the place in the log from which on they held. */
  readonly #eras: { readonly from: number; readonly rights: Rights }[] = [{ from: 0, rights: this.#rights }];
  readonly #commands: { readonly position: number; readonly text: string }[] = [];

  /** Whether it was so at some place of the log from `first` to `last`. */
  ever(first: number, last: number, holds: (rights: Rights) => boolean): boolean {
    for (let i = this.#eras.length - 1; i >= 0; i--) {
      const { from, rights } = this.#eras[i]!;
      if (from <= last && holds(rights)) return true;
      if (from <= first) return false;
    }
    return false;
  }

  /** The place of the first such command behind `after`, if it has one. */
  placeOf(change: UserChange, after: number): number | undefined {
    const text = textOfChange(change);
    return this.#commands.find((command) => command.position > after && command.text === text)?.position;
  }

  /** Why the command must be refused now. `keysOf` names those that hang on a lease. */
  objectionTo(
    caller: Caller | undefined,
    command: Command,
    keysOf: (lease: number) => readonly string[],
  ): Refusal | undefined {
    const rights = this.#rights;
    if (!rights.enabled || caller?.name === '') return undefined;
    if (caller === undefined) return OF_MEMBERS.includes(command.kind) ? undefined : 'user-empty';
    if (!this.isPresent(caller)) return 'invalid-token';
    const check = new CommandCheck(rights, caller.name, keysOf);
    return isRoot(rights, caller.name) || check.permits(command) ? undefined : 'permission-denied';
  }

  get enabled(): boolean {
    return this.#rights.enabled;
  }

  /** He exists, with the password that the caller has said. */
  isPresent({ name, generation }: Caller): boolean {
    return this.#rights.users.get(name)?.since === generation;
  }

  /** Carries a command out that was not objected to. Returns whether it has changed anything. */
  apply(command: UsersCommand, position: number): boolean {
    this.#commands.push({ position, text: textOfChange(command) });
    const rights = changed(this.#rights, command);
    if (rights === this.#rights) return false;
    this.#rights = rights;
    this.#eras.push({ from: position, rights });
    return true;
  }
}

function textOfChange({ action, user, role }: Pick<UserChange, 'action' | 'user' | 'role'>): string {
  return `${action} ${user ?? ''} ${role ?? ''}`;
}

/** Etcd's rules for each kind of request, of one user who is not root. */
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
        return this.#mayEnd(command.id);
      default:
        return OF_ANY_USER.includes(command.kind);
    }
  }

  #permitsPart(part: Operation): boolean {
    switch (part.kind) {
      case 'range':
        return this.#may('read', part.key, part.rangeEnd);
      case 'put':
        return this.#mayChange(part) && this.#mayEnd(part.lease ?? 0);
      case 'delete-range':
        return this.#mayChange(part);
      case 'txn':
        return (
          part.compare.every(({ key, rangeEnd }) => this.#may('read', key, rangeEnd)) &&
          [...part.success, ...part.failure].every((each) => this.#permitsPart(each))
        );
    }
  }

  /** Who wants to hear what was there before reads it. */
  #mayChange({ key, rangeEnd, prevKv }: { key: Uint8Array; rangeEnd?: Uint8Array | undefined; prevKv?: boolean }) {
    return this.#may('write', key, rangeEnd) && (prevKv !== true || this.#may('read', key, rangeEnd));
  }

  /** With a lease its keys go. */
  #mayEnd(lease: number): boolean {
    return this.#keysOf(lease).every(this.#mayWrite);
  }
}

/** The same object when the command changes nothing, be it that it is refused. */
function changed(rights: Rights, command: UsersCommand): Rights {
  const { enabled, users, roles, changes } = rights;
  const { action, user: name, role, secret } = command;
  const user = users.get(name);
  const next = { ...rights, changes: changes + 1 };
  const withUser = (to: User | undefined): Rights => ({ ...next, users: having(users, name, to) });
  const isVital = enabled && name === ROOT;
  switch (action) {
    case 'enable':
      // The one change that is not counted.
      return enabled || !isRoot(rights, ROOT) ? rights : { ...rights, enabled: true };
    case 'disable':
      return enabled ? { ...next, enabled: false } : rights;
    case 'add-user':
      return name === '' || user !== undefined ? rights : withUser({ hash: secret, since: next.changes, roles: [] });
    case 'delete-user':
      return user === undefined || isVital ? rights : withUser(undefined);
    case 'change-password':
      return user === undefined ? rights : withUser({ ...user, hash: secret, since: next.changes });
    case 'grant-role':
      if (user === undefined || user.roles.includes(role) || !(role === ROOT || roles.has(role))) return rights;
      return withUser({ ...user, roles: [...user.roles, role] });
    case 'revoke-role':
      if (user?.roles.includes(role) !== true || (isVital && role === ROOT)) return rights;
      return withUser({ ...user, roles: user.roles.filter((other) => other !== role) });
    case 'add-role':
      return role === '' || roles.has(role) ? rights : { ...next, roles: having(roles, role, []) };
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
  return { ...rights, users: new Map(users), roles: having(rights.roles, role, undefined) };
}

/** A role has one rule for each range. */
function withRule(rights: Rights, next: Rights, { action, role, permission }: UsersCommand): Rights {
  const rules = rights.roles.get(role);
  if (rules === undefined || permission === undefined) return rights;
  const { access, key, rangeEnd } = permission;
  const rule: Rule = { access, from: textOf(key), to: rangeEnd?.length ? textOf(rangeEnd) : undefined };
  const others = rules.filter(({ from, to }) => from !== rule.from || to !== rule.to);
  if (action === 'forbid' && others.length === rules.length) return rights;
  return { ...next, roles: having(rights.roles, role, action === 'permit' ? [...others, rule] : others) };
}

function having<T>(map: ReadonlyMap<string, T>, key: string, value: T | undefined): ReadonlyMap<string, T> {
  const copy = new Map(map);
  if (value === undefined) copy.delete(key);
  else copy.set(key, value);
  return copy;
}
