/**
 * The owner's side of subscriptions. Each is a long poll: a read that names the value which the subscriber has, and
 * waits here until a commit changes that value. A waiting poll does not keep its actor in memory.
 */
import { after } from '@quorate/env/async';
import type { Instant } from '@quorate/patterns/base';
import { partitionOf } from '@quorate/patterns/partitioning';
import { digestOf } from '../runtime/keys.ts';
import { type Poll, type ReadRequest, type Respond, UNCHANGED } from '../runtime/messages.ts';
import type { Scope } from '../runtime/scope.ts';

export interface SubscribersOwner {
  read(request: ReadRequest, deadline: Instant | undefined, respond: Respond): void;
  /** The version of an actor's committed state, if the actor is active. */
  versionOf(actor: string): string | undefined;
}

interface Pending {
  readonly request: ReadRequest;
  readonly poll: Poll;
  readonly deadline: Instant | undefined;
  readonly respond: Respond;
  /** When to respond although nothing has changed. */
  readonly until: number;
}

interface Waiting extends Pending {
  readonly timer: Disposable;
}

/** Further subscribers get an immediate response, and poll at intervals. */
const WAITING_MAX = 100_000;

export class Subscribers {
  readonly #scope: Scope;
  readonly #owner: SubscribersOwner;
  readonly #byActor = new Map<string, { readonly shard: number; readonly polls: Map<string, Waiting> }>();
  #size = 0;

  constructor(scope: Scope, owner: SubscribersOwner) {
    this.#scope = scope;
    this.#owner = owner;
  }

  /** The number of waiting polls. */
  get size(): number {
    return this.#size;
  }

  poll(request: ReadRequest, poll: Poll, deadline: Instant | undefined, respond: Respond): void {
    this.#giveUp(request.actor, poll.id);
    this.#read({ request, poll, deadline, respond, until: this.#scope.env.clock.monotonic() + poll.waitMs });
  }

  /** Repeats the reads that wait for this actor. */
  changed(actor: string): void {
    for (const id of [...(this.#byActor.get(actor)?.polls.keys() ?? [])]) {
      const waiting = this.#take(actor, id);
      if (waiting !== undefined) this.#read(waiting);
    }
  }

  /**
   * Repeats the reads of a shard that this process no longer serves, which sends their subscribers to its new owner.
   */
  revoked(shard: number): void {
    for (const [actor, entry] of this.#byActor) if (entry.shard === shard) this.changed(actor);
  }

  #read(pending: Pending): void {
    const { request, poll, deadline, respond } = pending;
    this.#owner.read({ ...request, poll }, deadline, (response) => {
      if (response.kind !== 'done' || poll.digest === undefined) return respond(response);
      const { outcome, version } = response;
      if (outcome !== UNCHANGED && digestOf(outcome) !== poll.digest) return respond(response);
      const next = { ...pending, poll: { ...poll, version } };
      // A commit or a move may have happened while the handler ran.
      if (version !== this.#owner.versionOf(request.actor)) this.#read(next);
      else if (this.#size >= WAITING_MAX) respond({ kind: 'done', outcome: UNCHANGED });
      else this.#wait(next);
    });
  }

  #wait(pending: Pending): void {
    const { env, settings } = this.#scope;
    const [{ actor }, { id }] = [pending.request, pending.poll];
    this.#giveUp(actor, id);
    const entry = this.#byActor.get(actor) ?? { shard: partitionOf(actor, settings.shards), polls: new Map() };
    const timer = after(env, Math.max(0, pending.until - env.clock.monotonic()), () => this.#giveUp(actor, id));
    entry.polls.set(id, { ...pending, timer });
    this.#byActor.set(actor, entry);
    this.#size += 1;
  }

  #giveUp(actor: string, id: string): void {
    const waiting = this.#take(actor, id);
    waiting?.respond({ kind: 'done', outcome: UNCHANGED, version: waiting.poll.version });
  }

  #take(actor: string, id: string): Waiting | undefined {
    const polls = this.#byActor.get(actor)?.polls;
    const waiting = polls?.get(id);
    if (polls === undefined || waiting === undefined) return undefined;
    waiting.timer[Symbol.dispose]();
    polls.delete(id);
    if (polls.size === 0) this.#byActor.delete(actor);
    this.#size -= 1;
    return waiting;
  }
}
