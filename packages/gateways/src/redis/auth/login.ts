import { prefixEnd } from '@quorate/cluster/client';
import type { Audit, Caller, Core, CoreUsers } from '@quorate/cluster/core';
import { CoreError } from '@quorate/cluster/core';
import { bytesFromBinary, reasonOf } from '@quorate/patterns/base';
import { ErrorReply, errorText, toErrorReply } from '../resp/reply.ts';
import { type Permission, requiredPermissions } from './permissions.ts';

/** Before each key and channel, where the cluster's permissions are asked. */
const PREFIX = 'redis/';

/** Clients of Redis know the first word, and try again. */
const LOADING = 'LOADING this node has just been started, and needs a majority of the members to know its users';

const NOAUTH = 'NOAUTH Authentication required.';

/** Who a client is, once he has said so, and what he may do. */
export class Login {
  readonly #users: CoreUsers | undefined;
  readonly #from: string;
  readonly #audit: Audit | undefined;
  readonly #certificateName: string | undefined;
  #core: Core | undefined;
  #name = 'default';

  /** `name`: that of his certificate, which counts until he says another. `audit` hears who says a name, and whether he is let in. */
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

  /** For those who write down who has done something: nobody while names do not count, or before he has said one. */
  get user(): string | undefined {
    return this.#users?.enabled === true && this.#scopedUsers !== undefined ? this.#name : undefined;
  }

  /** The core for him: it asks for his permissions by itself. */
  coreOf(core: Core): Core {
    return this.#core ?? core;
  }

  /** This node cannot tell yet who may do what. */
  get isLoading(): boolean {
    return this.#users?.isBehind === true || this.#users?.isUnknown === true;
  }

  /** Why he is not served at all now. */
  get denial(): ErrorReply | undefined {
    if (this.isLoading) return new ErrorReply(LOADING);
    if (this.#users?.enabled !== true || this.#scopedUsers !== undefined) return undefined;
    return new ErrorReply(NOAUTH);
  }

  /** Why he may not run a command now. */
  checkCommand(command: string, args: readonly Uint8Array[]): ErrorReply | undefined {
    if (this.isLoading) return this.denial;
    if (this.#users?.enabled !== true) return undefined;
    const permissions = requiredPermissions(command, args);
    if (permissions !== undefined && permissions.length > 0) return this.denial ?? this.checkPermissions(permissions);
    const denial = this.#scopedUsers?.objectionToAdministration?.();
    // What is about no key is for everybody whose login still holds.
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
          `${access === 'read' ? 'reading' : 'reading and writing'} '${PREFIX}${name}'${isPrefix ? ' and what begins so' : ''}`,
        );
    }
    return undefined;
  }

  /** He is who he was when he came. */
  reset(): void {
    this.#core = this.#certificateName === undefined ? undefined : this.#users?.as(this.#certificateName);
    this.#name = this.#certificateName ?? 'default';
  }

  /** `username`: undefined when he gives a password alone. */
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

  /** Clients say their password when they connect, and not again when names begin to count. */
  async #authenticateEarly(username: string | undefined, password: string): Promise<void> {
    const name = username ?? 'default';
    const caller = await this.#users?.authenticateEarly?.(name, password, this.#from).catch(() => undefined);
    if (caller !== undefined) {
      this.#core = this.#users!.as(caller);
      this.#name = name;
    }
    // As in Redis, whose default user takes any password until he has one.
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

/** Whose password was changed lacks no permission: he has to say who he is anew. */
function authErrorReply(error: CoreError, what: string): ErrorReply {
  return new ErrorReply(error.code === 'invalid-token' ? NOAUTH : `NOPERM ${errorText(error)}: ${what}`);
}

function rejectLogin(error: unknown): Promise<Caller> {
  if (!(error instanceof CoreError)) throw error;
  if (error.code === 'too-many-requests') throw toErrorReply(error);
  throw new ErrorReply(`WRONGPASS invalid username-password pair or user is disabled.`);
}
