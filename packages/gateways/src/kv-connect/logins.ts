/** Maps KV Connect's access tokens to the cluster's users. */
import { CoreError, type CoreUsers, type Principal } from '@quorate/cluster/core';
import { KvError, type KvStore } from '@quorate/cluster/kv';
import { LruMap } from '@quorate/patterns/resilience';

const CACHED_STORES_MAX = 1000;

export interface Peer {
  readonly address: string;
  /** The common name of the connection's client certificate. */
  readonly certificate: string | undefined;
}

export interface Login {
  /** Undefined while authentication is disabled. */
  readonly user: string | undefined;
  /** The store, with the user's permissions. */
  readonly store: KvStore;
}

/** The user name in a token of the form `user:password`. Any other token is a secret as a whole. */
export const userIn = (token: string): string | undefined => /^([^:]*):/.exec(token)?.[1];

export class Logins {
  readonly #users: CoreUsers;
  readonly #storeFor: (who: Principal) => KvStore;
  readonly #stores = new LruMap<KvStore>(CACHED_STORES_MAX);

  constructor(users: CoreUsers, storeFor: (who: Principal) => KvStore) {
    this.#users = users;
    this.#storeFor = storeFor;
  }

  /** Accepts `user:password`, or any other token together with a user's certificate. Rejects with `KvError`. */
  async authenticate(token: string, peer: Peer): Promise<Login> {
    const who = this.#users.enabled ? await this.#principalOf(token, peer) : undefined;
    const user = typeof who === 'object' ? who.name : who;
    const id = `${this.#users.authRevision} ${typeof who} ${user}`;
    const store = this.#stores.get(id) ?? this.#storeFor(who);
    this.#stores.set(id, store);
    return { user, store };
  }

  async #principalOf(token: string, { address, certificate }: Peer): Promise<Principal> {
    const user = userIn(token);
    if (user === undefined && certificate !== undefined) return certificate;
    if (user === undefined)
      throw new KvError('unauthenticated', 'authentication is enabled: set the access token to <user>:<password>');
    try {
      return await this.#users.authenticate(user, token.slice(user.length + 1), address);
    } catch (cause) {
      if (!(cause instanceof CoreError)) throw cause;
      // If authentication has just been disabled, the client's next attempt succeeds.
      const retryable = cause.retryable || cause.code === 'users-off';
      throw new KvError(retryable ? 'unavailable' : 'unauthenticated', cause.message, { retryable, cause });
    }
  }
}
