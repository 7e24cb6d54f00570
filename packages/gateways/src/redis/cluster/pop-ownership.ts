/**
 * Makes one gateway at a time the owner of destructive reads such as `LPOP`, so that no element is delivered twice.
 *
 * Ownership moves to the gateway that needs it, and the command runs there. Transactions, permissions and blocked
 * clients therefore work unchanged, and a client reads its own pops.
 *
 * A gateway becomes the owner when every other gateway has granted its request. Concurrent requests are ordered by
 * Lamport tickets (Ricart and Agrawala, CACM 1981). A grant travels behind the grantor's earlier writes, so the new
 * owner has seen every earlier pop. The owner keeps a short lease, which it gives up at the next request.
 *
 * If some gateways do not respond, a majority is enough, with two further conditions:
 *
 * 1. No responder has granted a request of an unresponsive gateway within `FENCE_MS`. Two majorities overlap, so that
 *    gateway can then neither be the owner nor have a pop that is still to be acknowledged.
 * 2. Anti-entropy has run with the responders since, because one of them may hold the only other copy of such a pop.
 */

import type { DataNode } from '@quorate/cluster/store';
import type { Env } from '@quorate/env';
import { nextTurn, sleep } from '@quorate/env/async';
import { Instant } from '@quorate/patterns/base';
import type { Json } from '@quorate/patterns/crdt';
import { GatewayRoster } from './gateway-roster.ts';

/** Counted from the time at which the request was sent. */
const LEASE_MS = 500;
/** The lease, the two seconds that a write waits for its second copy, and a margin. */
const FENCE_MS = 3000;
const REQUEST_TIMEOUT_MS = 1000;
const ACQUIRE_TIMEOUT_MS = 5000;
const RETRY_MS = 50;
/** After a failure, commands fail immediately for this long. Otherwise each one in a pipeline would wait again. */
export const OWNERSHIP_BACKOFF_MS: number = 250;
/** Periodic anti-entropy has long since spread the pops of an older grant. */
const GRANT_RETENTION_MS = 600_000;

/** Sent between processes, so the property names must not change. */
type Request =
  | { readonly kind: 'acquire'; readonly from: string; readonly ticket: number }
  | { readonly kind: 'leave'; readonly from: string };
/** The response: for each gateway, how long ago the responder last granted its request. */
type Grants = readonly (readonly [member: string, ageMs: number])[];

interface Round {
  readonly kind: 'requesting';
  readonly ticket: number;
  readonly pending: Set<string>;
  /** The grants of later requests, which wait until this round is over. */
  readonly deferred: (() => void)[];
  /** False once this gateway has granted a request that may overtake its own. */
  isValid: boolean;
}

type State =
  | { readonly kind: 'idle' }
  | Round
  | { readonly kind: 'owner'; readonly until: Instant }
  | { readonly kind: 'backoff'; readonly until: Instant }
  | { readonly kind: 'closed' };

type Node = Pick<DataNode, 'address' | 'gatewayLink' | 'hasDataOf' | 'hasHeard'>;

export class PopOwnership {
  readonly roster: GatewayRoster;
  readonly #env: Pick<Env, 'clock' | 'timers' | 'tasks'>;
  readonly #node: Node;
  readonly #copies: () => number;
  readonly #registration: Disposable;
  readonly #grantedAt: Map<string, Instant> = new Map();
  /** Peers that failed their last request. They are still asked, but not waited for. */
  readonly #unresponsive: Set<string> = new Set();
  #state: State = { kind: 'idle' };
  #ticket = 0;
  /** When the last successful anti-entropy run started. */
  #syncedAt = Number.NEGATIVE_INFINITY;
  #sync: Promise<void> | undefined;
  #acquisition: Promise<void> | undefined;

  constructor(env: Pick<Env, 'clock' | 'timers' | 'tasks'>, node: Node, copies: () => number) {
    this.#env = env;
    this.#node = node;
    this.#copies = copies;
    this.roster = new GatewayRoster(env, node.address);
    this.#registration = node.gatewayLink.handle((request) => this.#handle(request as Request));
  }

  /** Whether a pop may run now, without an `await` in between. */
  get isHeld(): boolean {
    if (this.roster.isAlone) return !this.#isIsolated;
    return this.#state.kind === 'owner' && this.#env.clock.monotonic() < this.#state.until;
  }

  /** Whether the last attempt has just failed, so that `acquire` is pointless for now. */
  get isUnavailable(): boolean {
    const state = this.#state;
    return state.kind === 'closed' || (state.kind === 'backoff' && this.#env.clock.monotonic() < state.until);
  }

  /** Resolves when either `isHeld` or `isUnavailable` is true. */
  acquire(): Promise<void> {
    this.#acquisition ??= this.#acquire().finally(() => {
      this.#acquisition = undefined;
    });
    return this.#acquisition;
  }

  /** Tells the other gateways to stop counting this one. Call it after the last pop has been acknowledged. */
  async close(): Promise<void> {
    const { gatewayLink, address } = this.#node;
    this.#state = { kind: 'closed' };
    this.#registration[Symbol.dispose]();
    this.roster[Symbol.dispose]();
    if (gatewayLink.handlerCount > 0) return;
    await nextTurn(this.#env);
    const leave: Request = { kind: 'leave', from: address };
    await Promise.allSettled(this.roster.peers.map((peer) => gatewayLink.request(peer, leave, REQUEST_TIMEOUT_MS)));
  }

  /** Such a node may not know the other gateways yet, and its pop would remove an element and then fail. */
  get #isIsolated(): boolean {
    return !this.#node.hasHeard && this.#copies() > 1;
  }

  async #acquire(): Promise<void> {
    const { clock } = this.#env;
    const deadline = Instant.add(clock.monotonic(), ACQUIRE_TIMEOUT_MS);
    while (!this.isUnavailable && clock.monotonic() < deadline) {
      if (!this.#isIsolated && (await this.#runRound())) return;
      await sleep(this.#env, RETRY_MS);
    }
    this.#enter({ kind: 'backoff', until: Instant.add(clock.monotonic(), OWNERSHIP_BACKOFF_MS) });
  }

  #enter(state: State): void {
    if (this.#state.kind !== 'closed') this.#state = state;
  }

  /** Asks every peer once. Resolves with whether this gateway is now the owner. */
  async #runRound(): Promise<boolean> {
    const { clock, tasks } = this.#env;
    const until = Instant.add(clock.monotonic(), LEASE_MS);
    const { peers } = this.roster;
    const ticket = ++this.#ticket;
    const round: Round = { kind: 'requesting', ticket, pending: new Set(peers), deferred: [], isValid: true };
    this.#enter(round);
    const responders: string[] = [];
    const grantedAt = new Map<string, number>(this.#grantedAt);
    const requests = peers.map(async (peer) => {
      const grants = await this.#request(peer, ticket);
      round.pending.delete(peer);
      if (grants === undefined) return;
      responders.push(peer);
      for (const [member, ageMs] of grants)
        grantedAt.set(member, Math.max(grantedAt.get(member) ?? Number.NEGATIVE_INFINITY, clock.monotonic() - ageMs));
    });
    await Promise.all(requests.filter((_, at) => !this.#unresponsive.has(peers[at]!)));
    const isOwner = round.isValid && this.#mayOwn(responders, grantedAt) && clock.monotonic() < until;
    this.#enter(isOwner ? { kind: 'owner', until } : { kind: 'idle' });
    // The waiting commands run in microtasks, before ownership is passed on.
    for (const retry of round.deferred) tasks.defer(retry);
    return isOwner;
  }

  /** Resolves with undefined if the peer did not grant the request. */
  async #request(peer: string, ticket: number): Promise<Grants | undefined> {
    const request: Request = { kind: 'acquire', from: this.#node.address, ticket };
    const responses = await this.#node.gatewayLink.request(peer, request, REQUEST_TIMEOUT_MS).catch(() => undefined);
    if (responses?.length === 0) this.roster.remove(peer);
    if (responses === undefined) this.#unresponsive.add(peer);
    else this.#unresponsive.delete(peer);
    return responses === undefined || responses.length === 0 ? undefined : (responses as unknown as Grants[]).flat();
  }

  #mayOwn(responders: readonly string[], grantedAt: ReadonlyMap<string, number>): boolean {
    const now = this.#env.clock.monotonic();
    let fenceEnd = Number.NEGATIVE_INFINITY;
    for (const [member, at] of grantedAt) {
      if (member === this.#node.address || responders.includes(member)) continue;
      fenceEnd = Math.max(fenceEnd, at + FENCE_MS);
      if (now < at + FENCE_MS) this.roster.add(member);
    }
    if (now < fenceEnd || !this.roster.isMajority(responders)) return false;
    // After a reconnection, earlier writes arrive by anti-entropy rather than ahead of the grant.
    if (this.#syncedAt >= fenceEnd && responders.every((peer) => this.#node.hasDataOf(peer))) return true;
    this.#sync ??= this.#node.gatewayLink.syncWith(responders).then((isSynced) => {
      if (isSynced) this.#syncedAt = now;
      this.#sync = undefined;
    });
    return false;
  }

  async #handle(request: Request): Promise<Json> {
    const { from } = request;
    this.#unresponsive.delete(from);
    if (request.kind === 'leave') {
      this.roster.remove(from);
      this.#grantedAt.delete(from);
      return [];
    }
    this.#ticket = Math.max(this.#ticket, request.ticket);
    this.roster.add(from);
    // Lets the commands run that an earlier message of the same turn has made the owner.
    await nextTurn(this.#env);
    while (this.#state.kind === 'requesting') {
      const round = this.#state;
      if (request.ticket < round.ticket || (request.ticket === round.ticket && from < this.#node.address)) {
        // Normally that gateway now defers this one's request. It cannot if it has already granted it, or was not
        // asked.
        round.isValid &&= round.pending.has(from);
        break;
      }
      await new Promise<void>((resolve) => round.deferred.push(resolve));
    }
    return this.#grant(from);
  }

  #grant(to: string): Grants {
    const now = this.#env.clock.monotonic();
    if (this.#state.kind === 'owner') this.#state = { kind: 'idle' };
    this.#grantedAt.set(to, now);
    for (const [member, at] of this.#grantedAt) if (now - at > GRANT_RETENTION_MS) this.#grantedAt.delete(member);
    return [...this.#grantedAt].map(([member, at]) => [member, now - at]);
  }
}
