import { CLUSTER_CALLER, onBehalfOf } from '../../commands/encoding.ts';
import type { CoreError } from '../../protocol/errors.ts';
import { coreError } from '../../protocol/messages.ts';
import type { RangeRequest } from '../../protocol/requests.ts';
import { type Caller, type Principal, ROOT } from '../../protocol/users.ts';
import type { ReplicatedUsers } from '../machine/auth/replicated-users.ts';

const PENDING = 'this member cannot check permissions until it has caught up with the leader';

/**
 * Checks one caller's permissions against this member's state. Everything is allowed while authentication is disabled.
 */
export class Access {
  readonly #users: () => ReplicatedUsers;
  readonly #who: Principal;
  readonly #isPending: () => boolean;

  constructor(users: () => ReplicatedUsers, who: Principal, isPending: () => boolean) {
    this.#isPending = isPending;
    this.#users = users;
    this.#who = who;
  }

  /** The caller's name, or `undefined` if it is anonymous or authentication is disabled. */
  get name(): string | undefined {
    if (!this.enabled) return undefined;
    return typeof this.#who === 'string' ? this.#who : this.#who?.name;
  }

  get enabled(): boolean {
    return this.#users().enabled;
  }

  /**
   * Whether this member's copy of the users cannot be trusted until it has caught up with the leader. Meanwhile every
   * check fails with the retryable error `unavailable`, whatever `enabled` says.
   */
  get isPending(): boolean {
    return this.#isPending();
  }

  get #caller(): Caller | undefined {
    const who = this.#who;
    if (typeof who !== 'string') return who;
    const user = this.#users().user(who);
    return user && { name: who, generation: user.generation };
  }

  /** Checks that the caller is authenticated. Returns the error to report, or `undefined` if it is. */
  toAnything(): CoreError | undefined {
    if (this.isPending) return coreError('unavailable', { detail: PENDING });
    const users = this.#users();
    if (!users.enabled) return undefined;
    const caller = this.#caller;
    if (caller === undefined) return coreError(this.#who === undefined ? 'user-empty' : 'permission-denied');
    return users.isStale(caller) ? coreError('invalid-token') : undefined;
  }

  toReading({ key, rangeEnd }: Pick<RangeRequest, 'key' | 'rangeEnd'>): CoreError | undefined {
    return this.#unless((users, caller) => users.may(caller, 'read', key, rangeEnd));
  }

  toWriting({ key, rangeEnd }: Pick<RangeRequest, 'key' | 'rangeEnd'>): CoreError | undefined {
    return this.#unless((users, caller) => users.may(caller, 'write', key, rangeEnd));
  }

  /** Checks that the caller may administer the cluster, which needs the root role. Returns the error, if any. */
  toAdministration(): CoreError | undefined {
    return this.#unless((users, caller) => users.isRoot(caller));
  }

  /** Checks that the caller is the named user or has the root role. Returns the error, if any. */
  toSeeingUser(name: string): CoreError | undefined {
    return this.#unless((users, caller) => caller.name === name || users.isRoot(caller));
  }

  toSeeingRole(name: string): CoreError | undefined {
    return this.#unless((users, caller) => users.isRoot(caller) || (name !== ROOT && users.hasRole(caller, name)));
  }

  #unless(isAllowed: (users: ReplicatedUsers, caller: Caller) => boolean): CoreError | undefined {
    const users = this.#users();
    const error = this.toAnything();
    if (error !== undefined || !users.enabled) return error;
    return isAllowed(users, this.#caller!) ? undefined : coreError('permission-denied');
  }

  /**
   * Adds the caller to an encoded command if authentication is enabled. An anonymous command is refused when applied.
   */
  signed(command: Uint8Array): Uint8Array {
    const caller = this.enabled ? this.#caller : undefined;
    return caller === undefined ? command : onBehalfOf(caller, command);
  }
}

/** Marks an encoded command as the cluster's own if authentication is enabled. */
export function asCluster({ enabled }: Pick<ReplicatedUsers, 'enabled'>, command: Uint8Array): Uint8Array {
  return enabled ? onBehalfOf(CLUSTER_CALLER, command) : command;
}
