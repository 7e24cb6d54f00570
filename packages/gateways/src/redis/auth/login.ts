import { prefixEnd } from '@quorate/cluster/client';
import type { Audit, Caller, Core, CoreUsers } from '@quorate/cluster/core';
import { CoreError } from '@quorate/cluster/core';
import { bytesFromBinary, reasonOf } from '@quorate/patterns/base';
import { extractKeys, keySpecOf } from '../commands/key-specs.ts';
import { ErrorReply, errorText, toErrorReply } from '../resp/reply.ts';
import { type Permission, requiredPermissions } from './permissions.ts';

/** Redis keys and channels are checked against the cluster's permissions under this prefix. */
const PREFIX = 'redis/';

/** Redis clients recognise the `LOADING` code and retry. */
const LOADING = 'LOADING this node has just started and needs a majority of the members to load its users';

/** All permissions of a command are checked before it starts, so this work cannot be sliced. */
const CHECKED_KEYS_MAX = 10_000;

const NOAUTH = 'NOAUTH Authentication required.';

/** The identity of one connection, and its permission checks. */
export class Login {
  readonly #users: CoreUsers | undefined;
  readonly #from: string;
  readonly #audit: Audit | undefined;
  readonly #certificateName: string | undefined;
  #core: Core | undefined;
  #name = 'default';

  /**
   * `name` is the common name of the client's certificate, which applies until the client sends `AUTH`. `audit`
   * receives every login attempt.
   */
  constructor(users: CoreUsers | undefined, from: string, name?: string | undefined, audit?: Audit | undefined) {
    this.#audit = audit;
    this.#users = users;
    this.#from = from;
    this.#certificateName = users === undefined ? undefined : name;
    this.reset();
  }

  get #scopedUsers(): CoreUsers | undefined {
    return this.#core?.users;
  }

  get name(): string {
    return this.#name;
  }

  /** The user name for the audit log. Undefined if authentication is disabled or the client has not logged in. */
  get user(): string | undefined {
    return this.#users?.enabled === true && this.#scopedUsers !== undefined ? this.#name : undefined;
  }

  /** Returns a view of the core that enforces this client's permissions. */
  coreOf(core: Core): Core {
    return this.#core ?? core;
  }

  /** Whether this node has yet to load the cluster's users and permissions. */
  get isLoading(): boolean {
    return this.#users?.isBehind === true || this.#users?.isUnknown === true;
  }

  /** The error to send if the client may not run any command now. */
  get denial(): ErrorReply | undefined {
    if (this.isLoading) return new ErrorReply(LOADING);
    if (this.#users?.enabled !== true || this.#scopedUsers !== undefined) return undefined;
    return new ErrorReply(NOAUTH);
  }

  /** Returns the error to send if the client may not run this command now. */
  checkCommand(command: string, args: readonly Uint8Array[]): ErrorReply | undefined {
    if (this.isLoading) return this.denial;
    if (this.#users?.enabled !== true) return undefined;
    const spec = args.length > CHECKED_KEYS_MAX ? keySpecOf(command) : undefined;
    if ((spec === undefined ? args : extractKeys(spec, args)).length > CHECKED_KEYS_MAX)
      return (
        this.denial ?? new ErrorReply(`ERR with authentication, a command can name at most ${CHECKED_KEYS_MAX} keys`)
      );
    const permissions = requiredPermissions(command, args);
    if (permissions !== undefined && permissions.length > 0) return this.denial ?? this.checkPermissions(permissions);
    const denial = this.#scopedUsers?.objectionToAdministration?.();
    // Any user with a valid login may run commands that access no keys.
    if (permissions !== undefined && denial?.code !== 'invalid-token') return this.denial;
    return this.denial ?? (denial && authErrorReply(denial, `only root may run ${command}`));
  }

  checkPermissions(permissions: readonly Permission[]): ErrorReply | undefined {
    if (this.isLoading) return this.denial;
    if (this.#users?.enabled !== true) return undefined;
    for (const { access, name, isPrefix } of permissions) {
      const key = bytesFromBinary(PREFIX + name);
      const range = isPrefix ? { key, rangeEnd: prefixEnd(key) } : { key };
      const denial =
        this.#scopedUsers?.objectionToReading(range) ?? (access === 'write' ? this.#checkWrite(range) : undefined);
      if (denial !== undefined)
        return authErrorReply(
          denial,
          `${access === 'read' ? 'reading' : 'reading and writing'} '${PREFIX}${name}'${isPrefix ? ' and keys with that prefix' : ''}`,
        );
    }
    return undefined;
  }

  /** Restores the identity that the connection started with. */
  reset(): void {
    this.#core = this.#certificateName === undefined ? undefined : this.#users?.as(this.#certificateName);
    this.#name = this.#certificateName ?? 'default';
  }

  /** `username` is undefined for the one-argument form of `AUTH`. */
  async authenticate(username: string | undefined, password: string): Promise<void> {
    const users = this.#users;
    const name = username ?? 'default';
    if (this.isLoading) throw new ErrorReply(LOADING);
    if (users?.enabled !== true) return this.#authenticateEarly(username, password);
    const record = (error?: string): void =>
      this.#audit?.({ protocol: 'redis', address: this.#from, user: name, command: 'login', error });
    const caller = await users.authenticate(name, password, this.#from).catch((error: unknown) => {
      record(reasonOf(error));
      return rejectLogin(error);
    });
    record();
    this.#core = users.as(caller);
    this.#name = name;
  }

  /**
   * Handles `AUTH` while authentication is disabled. Clients send it only when they connect, so the login must still be
   * valid if authentication is enabled later.
   */
  async #authenticateEarly(username: string | undefined, password: string): Promise<void> {
    const name = username ?? 'default';
    const caller = await this.#users?.authenticateEarly?.(name, password, this.#from).catch(() => undefined);
    if (caller !== undefined) {
      this.#core = this.#users!.as(caller);
      this.#name = name;
    }
    // Redis accepts any password for the default user until that user has one.
    else if (username !== 'default')
      throw new ErrorReply(
        'ERR AUTH called without any password configured for the default user: the cluster has no users',
      );
  }

  #checkWrite(range: { readonly key: Uint8Array; readonly rangeEnd?: Uint8Array }): CoreError | undefined {
    const scopedUsers = this.#scopedUsers!;
    return scopedUsers.objectionToWriting === undefined
      ? scopedUsers.objectionToAdministration?.()
      : scopedUsers.objectionToWriting(range);
  }
}

/** A changed password invalidates the login, so the reply is `NOAUTH` rather than `NOPERM`. */
function authErrorReply(error: CoreError, what: string): ErrorReply {
  return new ErrorReply(error.code === 'invalid-token' ? NOAUTH : `NOPERM ${errorText(error)}: ${what}`);
}

function rejectLogin(error: unknown): Promise<Caller> {
  if (!(error instanceof CoreError)) throw error;
  if (error.code === 'too-many-requests') throw toErrorReply(error);
  throw new ErrorReply(`WRONGPASS invalid username-password pair or user is disabled.`);
}
