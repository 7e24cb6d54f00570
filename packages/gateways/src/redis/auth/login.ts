import { prefixEnd } from '@quorate/cluster/client';
import type { Audit, Caller, Core, CoreUsers } from '@quorate/cluster/core';
import { CoreError } from '@quorate/cluster/core';
import { bytesFromBinary, reasonOf } from '@quorate/patterns/base';
import { plainReason, Refusal, refusalOf } from '../resp/reply.ts';
import { type Demand, demandsOf } from './permissions.ts';

/** Before each key and channel, where the cluster's permissions are asked. */
const PREFIX = 'redis/';

/** Clients of Redis know the first word, and try again. */
const BEHIND = 'LOADING this node has just been started, and needs a majority of the members to know its users';

const NAMELESS = 'NOAUTH Authentication required.';

/** Who a client is, once he has said so, and what he may do. */
export class Login {
  readonly #users: CoreUsers | undefined;
  readonly #from: string;
  readonly #audit: Audit | undefined;
  readonly #certified: string | undefined;
  #core: Core | undefined;
  #name = 'default';

  /** `name`: that of his certificate, which counts until he says another. `audit` hears who says a name, and whether he is let in. */
  constructor(users: CoreUsers | undefined, from: string, name?: string | undefined, audit?: Audit | undefined) {
    this.#audit = audit;
    this.#users = users;
    this.#from = from;
    this.#certified = users === undefined ? undefined : name;
    this.leave();
  }

  get #own(): CoreUsers | undefined {
    return this.#core?.users;
  }

  get name(): string {
    return this.#name;
  }

  /** For those who write down who has done something: nobody while names do not count, or before he has said one. */
  get user(): string | undefined {
    return this.#users?.enabled === true && this.#own !== undefined ? this.#name : undefined;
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
  get objection(): Refusal | undefined {
    if (this.isLoading) return new Refusal(BEHIND);
    if (this.#users?.enabled !== true || this.#own !== undefined) return undefined;
    return new Refusal(NAMELESS);
  }

  /** Why he may not run a command now. */
  objectionTo(command: string, args: readonly Uint8Array[]): Refusal | undefined {
    if (this.isLoading) return this.objection;
    if (this.#users?.enabled !== true) return undefined;
    const demands = demandsOf(command, args);
    if (demands !== undefined && demands.length > 0) return this.objection ?? this.objectionToDemands(demands);
    const objection = this.#own?.objectionToAdministration?.();
    // What is about no key is for everybody whose login still holds.
    if (demands !== undefined && objection?.code !== 'invalid-token') return this.objection;
    return this.objection ?? (objection && refusalFor(objection, `only root may run ${command}`));
  }

  objectionToDemands(demands: readonly Demand[]): Refusal | undefined {
    if (this.isLoading) return this.objection;
    if (this.#users?.enabled !== true) return undefined;
    for (const { access, name, isPrefix } of demands) {
      const key = bytesFromBinary(PREFIX + name);
      const range = isPrefix ? { key, rangeEnd: prefixEnd(key) } : { key };
      const objection =
        this.#own?.objectionToReading(range) ?? (access === 'write' ? this.#toWriting(range) : undefined);
      if (objection !== undefined)
        return refusalFor(
          objection,
          `${access === 'read' ? 'reading' : 'reading and writing'} '${PREFIX}${name}'${isPrefix ? ' and what begins so' : ''}`,
        );
    }
    return undefined;
  }

  /** He is who he was when he came. */
  leave(): void {
    this.#core = this.#certified === undefined ? undefined : this.#users?.as(this.#certified);
    this.#name = this.#certified ?? 'default';
  }

  /** `said`: undefined when he gives a password alone. */
  async enter(said: string | undefined, password: string): Promise<void> {
    const users = this.#users;
    const name = said ?? 'default';
    if (this.isLoading) throw new Refusal(BEHIND);
    if (users?.enabled !== true) return this.#enterEarly(said, password);
    const tell = (error?: string): void =>
      this.#audit?.({ protocol: 'redis', address: this.#from, user: name, command: 'login', error });
    const caller = await users.authenticate(name, password, this.#from).catch((error: unknown) => {
      tell(reasonOf(error));
      return refuse(error);
    });
    tell();
    this.#core = users.as(caller);
    this.#name = name;
  }

  /** Clients say their password when they connect, and not again when names begin to count. */
  async #enterEarly(said: string | undefined, password: string): Promise<void> {
    const name = said ?? 'default';
    const caller = await this.#users?.authenticateEarly?.(name, password, this.#from).catch(() => undefined);
    if (caller !== undefined) {
      this.#core = this.#users!.as(caller);
      this.#name = name;
    }
    // As in Redis, whose default user takes any password until he has one.
    else if (said !== 'default')
      throw new Refusal(
        'ERR AUTH called without any password configured for the default user: the cluster has no users',
      );
  }

  #toWriting(range: { readonly key: Uint8Array; readonly rangeEnd?: Uint8Array }): CoreError | undefined {
    const own = this.#own!;
    return own.objectionToWriting === undefined ? own.objectionToAdministration?.() : own.objectionToWriting(range);
  }
}

/** Whose password was changed lacks no permission: he has to say who he is anew. */
function refusalFor(error: CoreError, what: string): Refusal {
  return new Refusal(error.code === 'invalid-token' ? NAMELESS : `NOPERM ${plainReason(error)}: ${what}`);
}

function refuse(error: unknown): Promise<Caller> {
  if (!(error instanceof CoreError)) throw error;
  if (error.code === 'too-many-requests') throw refusalOf(error);
  throw new Refusal(`WRONGPASS invalid username-password pair or user is disabled.`);
}
