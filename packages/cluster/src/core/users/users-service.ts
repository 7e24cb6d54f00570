import type { Env } from '@quorate/env';
import { encodeCommand } from '../../commands/encoding.ts';
import { SESSION_OWNERS_SINCE } from '../../commands/sessions.ts';
import { CoreError } from '../../protocol/errors.ts';
import { coreError } from '../../protocol/messages.ts';
import type { CallOptions } from '../../protocol/statuses.ts';
import {
  type AuthInfo,
  type Caller,
  type Principal,
  ROOT,
  type UserChange,
  type UserInfo,
  type UserSubject,
  type UsersCommand,
  type UsersResponse,
} from '../../protocol/users.ts';
import type { Core } from '../core.ts';
import type { User } from '../machine/auth/replicated-users.ts';
import type { CoreMachine } from '../machine/index.ts';
import { Access, asCluster } from './access.ts';
import { CheckedCore } from './checked-core.ts';
import { LoginThrottle } from './login-throttle.ts';
import type { Passwords } from './passwords.ts';
import { isSame, type TokenClock, Tokens } from './tokens.ts';
import type { UncheckedCore, UncheckedUsers } from './unchecked-core.ts';

interface UsersServiceParts {
  readonly env: Pick<Env, 'clock' | 'timers' | 'tasks'>;
  /** `sync` adopts the leader's time, and never rejects. */
  readonly clusterClock: TokenClock & { sync(): Promise<void> };
  readonly machine: CoreMachine;
  readonly core: UncheckedCore;
  readonly commonVersion: { has(version: number): boolean; raise(version: number): Promise<void> };
  /** Password hashing and token signing. Without it, authentication is unavailable. */
  readonly passwords: Passwords | undefined;
  readonly isBehind?: (() => boolean) | undefined;
  readonly isUnknown?: (() => boolean) | undefined;
}

const CATCH_UP_MS = 1000;
/** How long a login waits on a member that has restarted and does not know the users yet. */
const PENDING_LOGIN_MS = 2000;

/** A fast digest of a verified password, so that later logins skip the slow hash. */
interface Known {
  readonly generation: number;
  readonly digest: string;
}

export class UsersService implements UncheckedUsers {
  readonly #parts: UsersServiceParts;
  readonly #tokens: Tokens | undefined;
  readonly #attempts: LoginThrottle;
  readonly #known: Map<string, Known> = new Map();
  /** A key for password digests that only this process knows. */
  #digestSecret = '';
  /** The hash of a random password, which logins of unknown users are checked against if root has no password. */
  #ownHash: string | undefined;

  constructor(parts: UsersServiceParts) {
    this.#parts = parts;
    const { env, machine, passwords } = parts;
    this.#attempts = new LoginThrottle(env);
    this.#tokens = passwords && new Tokens(parts.clusterClock, () => machine.users, passwords);
  }

  get enabled(): boolean {
    return this.#parts.machine.users.enabled;
  }

  get authRevision(): number {
    return this.#parts.machine.users.authRevision;
  }

  get isBehind(): boolean {
    return this.#parts.isBehind?.() === true;
  }

  get isUnknown(): boolean {
    return this.#parts.isUnknown?.() === true;
  }

  get #passwords(): Passwords {
    const { passwords } = this.#parts;
    if (passwords === undefined) {
      throw coreError('invalid-request', {
        detail: 'this node was started without the passwords option, so it cannot manage users',
      });
    }
    return passwords;
  }

  async authenticate(name: string, password: string, from: string): Promise<Caller> {
    if (this.#isPending()) await this.catchUp({ timeoutMs: PENDING_LOGIN_MS });
    if (!this.enabled && !(await this.#areEnabledByNow())) throw coreError('users-off');
    const caller = await this.#callerWith(name, password, from);
    // The caller is about to get a token.
    await this.#parts.clusterClock.sync();
    return caller;
  }

  async catchUp(options?: CallOptions): Promise<void> {
    await this.#parts.core.barrier('check the credentials', options);
    await this.#parts.clusterClock.sync();
  }

  /** Keeps the clock for tokens in step with the leader's. Call it when the leader or the users change. */
  syncClock(): void {
    if (this.enabled) void this.#parts.clusterClock.sync();
  }

  async authenticateEarly(name: string, password: string, from: string): Promise<Caller | undefined> {
    const isNobody = !this.enabled && this.#parts.machine.users.user(name) === undefined;
    return isNobody ? undefined : this.#callerWith(name, password, from);
  }

  async #callerWith(name: string, password: string, from: string): Promise<Caller> {
    const digest = this.#digestOf(password);
    const known = this.#recognise(name, digest);
    if (known !== undefined) return known;
    const isRight = await this.#attempts.make(from, name, digest, async () => {
      // Another attempt may have verified the same password while this one waited.
      if (this.#recognise(name, digest) !== undefined) return true;
      return (await this.#look(name, password, digest)) || (await this.#lookAgain(name, password, digest));
    });
    const caller = isRight ? this.#recognise(name, digest) : undefined;
    if (caller === undefined) throw coreError('wrong-password');
    return caller;
  }

  #digestOf(password: string): string {
    if (this.#digestSecret === '') this.#digestSecret = this.#passwords.secret();
    return this.#passwords.sign(this.#digestSecret, password);
  }

  /** Catches up, in case authentication was just enabled. Without a majority, uses this member's state. */
  async #areEnabledByNow(): Promise<boolean> {
    await this.#parts.core
      .barrier('check whether authentication is enabled', { timeoutMs: CATCH_UP_MS })
      .catch(() => {});
    return this.enabled;
  }

  #recognise(name: string, digest: string): Caller | undefined {
    const known = this.#known.get(name);
    const user = this.#parts.machine.users.user(name);
    if (known === undefined || user?.generation !== known.generation) return undefined;
    return isSame(known.digest, digest) ? { name, generation: known.generation } : undefined;
  }

  /** Checks a password. An unknown user takes just as long, so that timing does not reveal which users exist. */
  async #look(name: string, password: string, digest: string): Promise<boolean> {
    const user = this.#parts.machine.users.user(name);
    const standIn = await this.#standIn();
    const isRight = await this.#passwords.matches(password, user?.hash || standIn);
    if (!isRight || user === undefined || user.hash === '') return false;
    this.#known.set(name, { generation: user.generation, digest });
    return true;
  }

  /** A hash to check unknown users against. Root's is preferred, because imported hashes may have a different cost. */
  async #standIn(): Promise<string> {
    const hash = this.#parts.machine.users.user(ROOT)?.hash;
    if (hash !== undefined && hash !== '') return hash;
    this.#ownHash ??= await this.#passwords.hash(this.#passwords.secret());
    return this.#ownHash;
  }

  /** Catches up and checks again, so that a password set a moment ago works on every member. */
  async #lookAgain(name: string, password: string, digest: string): Promise<boolean> {
    const { core, machine } = this.#parts;
    const before = machine.users.user(name)?.generation;
    await core.barrier('check a password');
    return machine.users.user(name)?.generation !== before && this.#look(name, password, digest);
  }

  tokenFor(caller: Caller): string {
    if (this.#tokens === undefined) throw coreError('invalid-token');
    return this.#tokens.give(caller);
  }

  callerOf(token: string): Caller {
    const caller = this.#tokens?.read(token) ?? coreError('invalid-token');
    if (caller instanceof CoreError) throw caller;
    return caller;
  }

  accepts(token: string): boolean {
    const { users } = this.#parts.machine;
    const caller = users.enabled && !this.#isPending() ? this.#tokens?.read(token) : undefined;
    return caller !== undefined && !(caller instanceof CoreError) && !users.isStale(caller);
  }

  as(who: Principal): Core {
    return this.checked(who);
  }

  /** Like `as`, with the concrete type, because the native server uses `access` directly. */
  checked(who: Principal): CheckedCore {
    const { core, env, machine } = this.#parts;
    const access = new Access(() => machine.users, who, this.#isPending);
    return new CheckedCore({ core, users: this, access, tasks: env.tasks });
  }

  /**
   * A member with a new disk can receive keys before the log entry that enables authentication. It has nothing to
   * protect while it has no keys, so a new cluster does not refuse requests before its first election.
   */
  readonly #isPending = (): boolean => this.isBehind || (this.#parts.machine.revision > 1 && this.isUnknown);

  /** This process may read everything. */
  objectionToReading(): undefined {}

  change(change: UserChange, options?: CallOptions): Promise<UsersResponse> {
    return this.changeAs(undefined, change, options);
  }

  /** Changes the users on behalf of a caller, or of this process if `access` is `undefined`. */
  async changeAs(
    access: Access | undefined,
    change: UserChange,
    options: CallOptions | undefined,
  ): Promise<UsersResponse> {
    if (access?.isPending === true) await this.#parts.core.barrier('check permissions', options);
    const rejection = access?.toAdministration();
    if (rejection !== undefined) throw rejection;
    const { commonVersion, machine, core } = this.#parts;
    const command = await this.#commandOf(change);
    if (!commonVersion.has(SESSION_OWNERS_SINCE)) await commonVersion.raise(SESSION_OWNERS_SINCE);
    const encoded = encodeCommand(command);
    const signed = access === undefined ? asCluster(machine.users, encoded) : access.signed(encoded);
    return (await core.submit('change the users', signed, options)) as UsersResponse;
  }

  async #commandOf({ action, user, role, password, permission }: UserChange): Promise<UsersCommand> {
    const setsPassword = action === 'add-user' || action === 'change-password';
    let secret = '';
    if (action === 'enable') secret = this.#passwords.secret();
    else if (setsPassword && password !== undefined) secret = await this.#passwords.hash(password);
    return { kind: 'users', action, user: user ?? '', role: role ?? '', secret, permission };
  }

  show(subject: UserSubject, options?: CallOptions): Promise<AuthInfo> {
    return this.showTo(undefined, subject, options);
  }

  async showTo(access: Access | undefined, subject: UserSubject, options: CallOptions | undefined): Promise<AuthInfo> {
    const { core, machine } = this.#parts;
    await core.barrier('list the users', options);
    const rejection = access && checkVisibility(access, subject);
    if (rejection !== undefined) throw rejection;
    const { users, revision } = machine;
    const { enabled, authRevision } = users;
    const all = subject.user === undefined && subject.role === undefined;
    const user = subject.user === undefined ? undefined : users.user(subject.user);
    if (subject.user !== undefined && user === undefined) throw coreError('user-not-found');
    const role = subject.role === undefined ? undefined : users.role(subject.role);
    if (subject.role !== undefined && role === undefined) throw coreError('role-not-found');
    return {
      enabled,
      authRevision,
      revision,
      users: (all ? users.users : user === undefined ? [] : [user]).map(shownUser),
      roles: all ? users.roles : role === undefined ? [] : [role],
    };
  }
}

function checkVisibility(access: Access, { user, role }: UserSubject): CoreError | undefined {
  if (user !== undefined) return access.toSeeingUser(user);
  return role === undefined ? access.toAdministration() : access.toSeeingRole(role);
}

/** Returns a user without its password hash. */
function shownUser({ name, roles }: User): UserInfo {
  return { name, roles };
}
