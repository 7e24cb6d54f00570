/**
 * Manages the virtual actors of one host. An actor is activated by a message. It is deactivated when idle, when the
 * host is full, or when its partition moves. See Bernstein et al., "Orleans: Distributed Virtual Actors",
 * MSR-TR-2014-41, section 3. `ActorDirectory` assigns the partitions.
 *
 *     message ──> queued ──(slot free)──> activating ── activated ──> active
 *                   ^                         │ activation-failed       │ idle, evicted, revoked, lost
 *                   │                         v                         v
 *                   │               messages rejected, gone        deactivating
 *                   │                                                   │ deactivated
 *                   └────────── a message arrived meanwhile ────────────┴──> gone
 *
 * An actor has one activation at a time. The activation number and the partition's generation form its fencing token.
 * Messages are accepted only while the lease is known to be valid, measured from when the renewal was sent, minus a
 * margin. Otherwise all activations are lost and messages are rejected until a renewal succeeds. A late grant never
 * revives a released generation.
 *
 * Messages for an activating or deactivating actor wait in a bounded FIFO buffer. If the partition moves, they are
 * rejected so that senders look up the new owner.
 *
 * Pure. O(1) per message. A move or a lost lease costs O(affected actors).
 */
import { assert, Instant, textKey } from '../../base/index.ts';
import { expectTime } from '../../base/numbers.ts';
import { partitionOf } from '../../partitioning/fixed-partitions.ts';
import { Deque } from '../deque.ts';
import { HostLease } from './host-lease.ts';
import type { ActorHostOptions, DeactivationReason, HostEffect, HostInput, HostRejection } from './host-types.ts';
import { Passivation } from './passivation.ts';

type Message<M> = HostInput<M> & { readonly kind: 'message' };

interface Owned {
  readonly partition: number;
  readonly generation: number;
  isLeaving: boolean;
  /** The partition's actors, in any state. */
  readonly actors: Set<string>;
}

interface Actor<M> {
  readonly id: string;
  readonly owned: Owned;
  state: 'queued' | 'activating' | 'active' | 'deactivating';
  /** Unique within this host. */
  activation: number;
  /** Number of messages delivered but not yet handled. */
  inFlight: number;
  /** Whether it has been told to stop immediately. */
  isLost: boolean;
  readonly buffer: Deque<Message<M>>;
}

/** Activates and deactivates the virtual actors of one host. */
export class ActorHost<M> {
  readonly #partitions: number;
  readonly #actorsMax: number;
  readonly #bufferedMax: number;
  readonly #lease: HostLease;
  readonly #passivation: Passivation;
  readonly #owned = new Map<number, Owned>();
  /** The highest released generation of each partition. */
  readonly #released = new Map<number, number>();
  readonly #actors = new Map<string, Actor<M>>();
  /** Actors waiting for an activation slot. May contain actors that have since been removed. */
  readonly #queue: Deque<Actor<M>> = new Deque();
  #queued = 0;
  /**
   * Number of actors that hold a slot (activating, active or deactivating), and the number of those that are
   * deactivating.
   */
  #awake = 0;
  #deactivating = 0;
  #buffered = 0;
  #activation = 0;

  constructor(options: ActorHostOptions) {
    this.#partitions = options.partitions;
    this.#actorsMax = options.actorsMax ?? 100_000;
    this.#bufferedMax = options.bufferedMax ?? 10_000;
    this.#lease = new HostLease(options);
    this.#passivation = new Passivation({ idleMs: options.idleMs ?? 120_000 });
    assert(this.#actorsMax >= 1, `actorsMax must be >= 1, not ${options.actorsMax}`);
    assert(this.#bufferedMax >= 1, `bufferedMax must be >= 1, not ${options.bufferedMax}`);
  }

  /** Number of actors that are activating, active or deactivating. */
  get awake(): number {
    return this.#awake;
  }

  /** Number of buffered messages. */
  get buffered(): number {
    return this.#buffered;
  }

  /** Whether an activation is still valid. Check it before each irreversible action that no fencing token protects. */
  isHeld(actor: string, activation: number, now: Instant): boolean {
    const known = this.#actors.get(textKey(actor, 'an actor'));
    return known?.activation === activation && known.state !== 'queued' && this.#lease.isCertain(now);
  }

  get deadline(): Instant | undefined {
    const sleep = this.#passivation.deadline ?? Number.POSITIVE_INFINITY;
    const lease = this.#lease.deadline ?? Number.POSITIVE_INFINITY;
    const earliest = Math.min(sleep, lease);
    return earliest === Number.POSITIVE_INFINITY ? undefined : Instant.of(earliest);
  }

  step(input: HostInput<M>, now: Instant, out: HostEffect<M>[]): void {
    expectTime(now);
    if (this.#lease.expire(now)) this.#lose(out);
    switch (input.kind) {
      case 'start':
        out.push(this.#lease.start(now));
        break;
      case 'renewed':
        this.#lease.renewed(input.id, now);
        break;
      case 'unknown-host':
        this.#exclude(out);
        break;
      case 'grant':
        this.#grant(input.partition, input.generation, out);
        break;
      case 'revoke':
        this.#revoke(input.partition, input.generation, out);
        break;
      case 'message':
        this.#message(input, now, out);
        break;
      case 'evict':
        this.#evictOldest(out);
        break;
      case 'tick': {
        const renewal = this.#lease.tick(now);
        if (renewal !== undefined) out.push(renewal);
        for (let due = this.#passivation.takeDue(now); due !== undefined; due = this.#passivation.takeDue(now))
          this.#deactivate(this.#actors.get(due)!, 'idle', out);
        break;
      }
      default: {
        const actor = this.#actors.get(input.actor);
        // Ignore events from earlier activations.
        if (actor?.activation === input.activation && actor.state !== 'queued')
          this.#onActivationEvent(input.kind, actor, now, out);
      }
    }
    this.#fill(out);
  }

  #onActivationEvent(
    kind: 'activated' | 'activation-failed' | 'handled' | 'deactivated',
    actor: Actor<M>,
    now: Instant,
    out: HostEffect<M>[],
  ): void {
    switch (kind) {
      case 'activated':
        if (actor.state !== 'activating') return;
        actor.state = 'active';
        this.#deliverAll(actor, now, out);
        return this.#idleIfDone(actor, now);
      case 'activation-failed':
        this.#rejectAll(actor, 'not-activated', out);
        return this.#gone(actor, out);
      case 'handled':
        assert(actor.inFlight > 0, `actor ${actor.id} has no delivered message left to be handled`);
        actor.inFlight -= 1;
        return this.#idleIfDone(actor, now);
      case 'deactivated':
        return this.#gone(actor, out);
    }
  }

  #grant(partition: number, generation: number, out: HostEffect<M>[]): void {
    const owned = this.#owned.get(partition);
    if (generation <= (this.#released.get(partition) ?? 0)) return;
    if (owned === undefined) this.#owned.set(partition, { partition, generation, isLeaving: false, actors: new Set() });
    // The directory never grants a new generation before the previous one is released.
    else if (owned.generation !== generation) return;
    out.push({ kind: 'confirmed', partition, generation });
  }

  #revoke(partition: number, generation: number, out: HostEffect<M>[]): void {
    const owned = this.#owned.get(partition);
    if (owned?.generation === generation) {
      owned.isLeaving = true;
      for (const id of owned.actors) this.#move(this.#actors.get(id)!, out);
      this.#releaseIfEmpty(owned, out);
    } else if (owned === undefined || owned.generation > generation) {
      // The grant never arrived. Record the release so that a late grant is ignored.
      this.#released.set(partition, Math.max(generation, this.#released.get(partition) ?? 0));
      out.push({ kind: 'released', partition, generation });
    }
  }

  #move(actor: Actor<M>, out: HostEffect<M>[]): void {
    this.#rejectAll(actor, 'moving', out);
    if (actor.state === 'queued') this.#forget(actor);
    else this.#deactivate(actor, 'revoked', out);
  }

  #releaseIfEmpty(owned: Owned, out: HostEffect<M>[]): void {
    const { partition, generation, isLeaving, actors } = owned;
    if (!isLeaving || actors.size > 0 || this.#owned.get(partition) !== owned) return;
    this.#owned.delete(partition);
    this.#released.set(partition, generation);
    out.push({ kind: 'released', partition, generation });
  }

  #message(pending: Message<M>, now: Instant, out: HostEffect<M>[]): void {
    const { deadline } = pending;
    // Normalise the id, or 7 and '7' would get separate activations.
    const id = textKey(pending.actor, 'an actor');
    const owned = this.#owned.get(partitionOf(id, this.#partitions));
    if (!this.#lease.isCertain(now)) return reject(pending, 'no-lease', out);
    if (owned === undefined) return reject(pending, 'not-owner', out);
    if (owned.isLeaving) return reject(pending, 'moving', out);
    if (deadline !== undefined && now >= deadline) return reject(pending, 'expired', out);
    const actor = this.#actors.get(id);
    if (actor?.state === 'active') return this.#deliver(actor, pending, out);
    if (this.#buffered >= this.#bufferedMax) return reject(pending, 'full', out);
    (actor ?? this.#add(id, owned)).buffer.push(pending);
    this.#buffered += 1;
  }

  #add(id: string, owned: Owned): Actor<M> {
    const actor: Actor<M> = {
      id,
      owned,
      state: 'queued',
      activation: 0,
      inFlight: 0,
      isLost: false,
      buffer: new Deque(),
    };
    this.#actors.set(id, actor);
    owned.actors.add(id);
    this.#enqueue(actor);
    return actor;
  }

  #enqueue(actor: Actor<M>): void {
    actor.state = 'queued';
    this.#queue.push(actor);
    this.#queued += 1;
  }

  /** Activates queued actors while slots are free, then evicts one idle actor for each that is still queued. */
  #fill(out: HostEffect<M>[]): void {
    while (this.#awake < this.#actorsMax && this.#queue.size > 0) {
      const actor = this.#queue.shift();
      // Skip actors that were removed while queued.
      if (actor.state === 'queued' && this.#actors.get(actor.id) === actor) this.#activate(actor, out);
    }
    while (this.#queued > this.#deactivating) if (!this.#evictOldest(out)) return;
  }

  /** Returns false if no actor is idle. */
  #evictOldest(out: HostEffect<M>[]): boolean {
    const oldest = this.#passivation.takeOldest();
    if (oldest !== undefined) this.#deactivate(this.#actors.get(oldest)!, 'evicted', out);
    return oldest !== undefined;
  }

  #activate(actor: Actor<M>, out: HostEffect<M>[]): void {
    this.#activation += 1;
    this.#awake += 1;
    this.#queued -= 1;
    actor.state = 'activating';
    actor.isLost = false;
    actor.activation = this.#activation;
    const { partition, generation } = actor.owned;
    const fence = { partition, generation, activation: actor.activation };
    out.push({ kind: 'activate', actor: actor.id, activation: actor.activation, fence });
  }

  #deliver(actor: Actor<M>, { message, deadline }: Message<M>, out: HostEffect<M>[]): void {
    actor.inFlight += 1;
    this.#passivation.busy(actor.id);
    out.push({ kind: 'deliver', actor: actor.id, activation: actor.activation, message, deadline });
  }

  #deliverAll(actor: Actor<M>, now: Instant, out: HostEffect<M>[]): void {
    while (actor.buffer.size > 0) {
      const pending = actor.buffer.shift();
      this.#buffered -= 1;
      if (pending.deadline !== undefined && now >= pending.deadline) reject(pending, 'expired', out);
      else this.#deliver(actor, pending, out);
    }
  }

  #idleIfDone(actor: Actor<M>, now: Instant): void {
    if (actor.state === 'active' && actor.inFlight === 0) this.#passivation.idle(actor.id, now);
  }

  #deactivate(actor: Actor<M>, reason: DeactivationReason, out: HostEffect<M>[]): void {
    if (actor.state === 'deactivating' && (reason !== 'lost' || actor.isLost)) return;
    if (actor.state !== 'deactivating') this.#deactivating += 1;
    actor.state = 'deactivating';
    actor.isLost = reason === 'lost';
    this.#passivation.busy(actor.id);
    out.push({ kind: 'deactivate', actor: actor.id, activation: actor.activation, reason });
  }

  /** Ends an activation. If messages arrived meanwhile, the actor is queued for another. */
  #gone(actor: Actor<M>, out: HostEffect<M>[]): void {
    this.#awake -= 1;
    if (actor.state === 'deactivating') this.#deactivating -= 1;
    this.#passivation.busy(actor.id);
    actor.inFlight = 0;
    if (actor.buffer.size > 0) this.#enqueue(actor);
    else this.#forget(actor);
    this.#releaseIfEmpty(actor.owned, out);
  }

  #forget(actor: Actor<M>): void {
    if (actor.state === 'queued') this.#queued -= 1;
    this.#actors.delete(actor.id);
    actor.owned.actors.delete(actor.id);
  }

  #rejectAll(actor: Actor<M>, why: HostRejection, out: HostEffect<M>[]): void {
    for (; actor.buffer.size > 0; this.#buffered -= 1) reject(actor.buffer.shift(), why, out);
  }

  /** Stops all actors because the lease may have expired. */
  #lose(out: HostEffect<M>[]): void {
    for (const actor of this.#actors.values()) {
      this.#rejectAll(actor, 'no-lease', out);
      if (actor.state === 'queued') this.#forget(actor);
      else this.#deactivate(actor, 'lost', out);
    }
  }

  #exclude(out: HostEffect<M>[]): void {
    this.#lease.end();
    this.#lose(out);
    for (const { partition, generation } of this.#owned.values()) this.#released.set(partition, generation);
    this.#owned.clear();
    out.push({ kind: 'excluded' });
  }
}

function reject<M>({ actor, message }: Message<M>, why: HostRejection, out: HostEffect<M>[]): void {
  out.push({ kind: 'rejected', actor, message, why });
}
