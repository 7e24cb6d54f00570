/**
 * SWIM with Lifeguard: membership and failure detection with a constant load per member. It combines the probe, relay,
 * suspicion, probe order, update queue, local health and membership table modules.
 *
 * Das, Gupta, Motivala, SWIM, DSN 2002; Dadgar, Phillips, Currey, "Lifeguard", DSN-W 2018, sections IV.A (local
 * health), IV.B (suspicion timeouts) and IV.C (buddy system: a message to a suspected member carries that suspicion
 * first). Differences from the papers:
 * - A late tick indicates a local pause. Probes restart, suspicions are extended, and local health worsens.
 * - A death reported by another member is treated as a suspicion, and the suspect is pinged. Otherwise the two sides of
 *   a healed network partition would declare each other's members dead.
 * - Full tables are exchanged periodically with a live member, and with a dead member or missing seed. This heals
 *   partitions.
 * - Pings and acks carry the sender's state. Otherwise a member that missed a restart would attribute the new process's
 *   acks to the old one.
 * - Each run of a member has a boot epoch. A member that sees a higher epoch for its own id emits `superseded`.
 *
 * Pure: no clock or timers, and randomness is injected. O(1) messages per period. Starting a probe is O(members).
 */

import { assert, Instant, randomSample } from '../base/index.ts';
import { expectTime } from '../base/numbers.ts';
import { LocalHealth } from './local-health.ts';
import { compareMemberStates, type MemberState, MembershipTable, type Observation, refute } from './membership.ts';
import { Probe, type ProbeEffect } from './probe.ts';
import { ProbeOrder } from './probe-order.ts';
import { ProbeRelay, type ProbeRelayEffect } from './probe-relay.ts';
import { Suspicions } from './suspicions.ts';
import type { SwimEffect, SwimInput, SwimMessage, SwimOptions } from './swim-types.ts';
import { Tombstones } from './tombstones.ts';
import { type MemberUpdate, retransmitLimit, UpdateQueue } from './update-queue.ts';

const DAY_MS = 86_400_000;

export class Swim {
  readonly #options: SwimOptions;
  readonly #periodMs: number;
  readonly #directTimeoutMs: number;
  readonly #stallMs: number;
  readonly #table: MembershipTable;
  readonly #order: ProbeOrder;
  readonly #probe: Probe;
  readonly #relay: ProbeRelay;
  readonly #suspicions: Suspicions;
  readonly #queue = new UpdateQueue();
  readonly #health: LocalHealth;
  readonly #tombstones = new Tombstones();
  readonly #probeOut: ProbeEffect[] = [];
  readonly #relayOut: ProbeRelayEffect[] = [];
  #self: MemberState;
  #seq = 0;
  #probeAt: Instant;
  #syncAt: Instant;
  #gossipAt: Instant;
  #superseded = false;
  #seeds: readonly string[] = [];

  constructor(options: SwimOptions, now: Instant) {
    const periodMs = options.periodMs ?? 1000;
    const directTimeoutMs = options.directTimeoutMs ?? 500;
    assert(
      Number.isSafeInteger(options.epoch) && options.epoch >= 1,
      `epoch must be a safe integer of 1 or more, not ${options.epoch}`,
    );
    expectTime(now);
    for (const name of ['syncMs', 'gossipMs', 'tombstoneMs', 'retransmitMultiplier', 'maxUpdates'] as const)
      assert((options[name] ?? 1) > 0, `${name} must be above 0, not ${options[name]}`);
    for (const name of ['relays', 'farewells'] as const)
      assert((options[name] ?? 0) >= 0, `${name} must not be negative, got ${options[name]}`);
    this.#options = options;
    this.#periodMs = periodMs;
    this.#directTimeoutMs = directTimeoutMs;
    this.#stallMs = options.stallMs ?? directTimeoutMs;
    this.#table = new MembershipTable(options.maxMembers);
    this.#order = new ProbeOrder(options.random);
    this.#probe = new Probe({ directTimeoutMs, periodMs, stallMs: Number.POSITIVE_INFINITY });
    this.#relay = new ProbeRelay({ nackAfterMs: directTimeoutMs * 0.8 });
    this.#suspicions = new Suspicions({ ...options, periodMs });
    this.#health = new LocalHealth({ maxScore: options.maxHealthScore ?? 7, stallMs: this.#stallMs });
    this.#self = { epoch: options.epoch, sequence: 0, rank: 'alive' };
    this.#table.observe(options.self, this.#self);
    this.#probeAt = Instant.add(now, periodMs * options.random());
    this.#syncAt = Instant.add(now, this.#syncMs * (0.5 + options.random()));
    this.#gossipAt = options.gossipMs === undefined ? Instant.of(Number.POSITIVE_INFINITY) : now;
  }

  /** The membership table. The caller must not modify it. */
  get members(): MembershipTable {
    return this.#table;
  }

  /** The local health score, which is 0 when healthy. See `LocalHealth`. */
  get healthScore(): number {
    return this.#health.score;
  }

  get deadline(): Instant {
    let next = Math.min(this.#probe.deadline ?? this.#probeAt, this.#syncAt);
    next = Math.min(next, this.#relay.deadline ?? next, this.#suspicions.deadline ?? next);
    if (this.#queue.size > 0) next = Math.min(next, this.#gossipAt);
    return Instant.of(next);
  }

  /** Handles one input. Effects are appended to `out` in the order in which they must run. */
  step(input: SwimInput, now: Instant, out: SwimEffect[]): void {
    expectTime(now);
    this.#dispatch(input, now, out);
    // Keep the gossip timer current while the queue is empty, so that the next update does not look like a late tick.
    this.#gossipAt = Instant.of(Math.max(now, this.#gossipAt));
  }

  #dispatch(input: SwimInput, now: Instant, out: SwimEffect[]): void {
    switch (input.kind) {
      case 'join':
        this.#seeds = input.seeds.filter((seed) => seed !== this.#options.self);
        for (const seed of this.#seeds) this.#send(seed, this.#sync('sync', now), out);
        return;
      case 'leave':
        return this.#leave(out);
      case 'stalled':
        return this.#stalled(input.delayMs, now);
      case 'message':
        return this.#message(input.from, input.message, now, out);
      case 'tick':
        return this.#tick(now, out);
    }
  }

  get #tombstoneMs(): number {
    return this.#options.tombstoneMs ?? DAY_MS;
  }

  get #syncMs(): number {
    return this.#options.syncMs ?? 30_000;
  }

  #tick(now: Instant, out: SwimEffect[]): void {
    const lateMs = now - this.deadline;
    // Continue after handling the pause, so that a process that is always late still probes and responds.
    if (lateMs > this.#stallMs) this.#stalled(lateMs, now);
    this.#probe.step({ kind: 'tick' }, now, this.#probeOut);
    this.#relay.step({ kind: 'tick' }, now, this.#relayOut);
    this.#drainEffects(now, out);
    this.#expireSuspicions(now, out);
    if (now >= this.#probeAt && this.#probe.idle) this.#startProbe(now, out);
    if (now >= this.#gossipAt && this.#queue.size > 0) this.#gossip(now, out);
    if (now < this.#syncAt) return;
    this.#syncAt = Instant.add(now, this.#syncMs);
    for (const member of this.#tombstones.takeOlder(this.#tombstoneMs, now)) this.#table.forget(member);
    const partners = [...this.#order.others(1, this.#options.self), ...this.#missing()];
    for (const partner of partners) this.#send(partner, this.#sync('sync', now), out);
    this.#contactRecentlyDead(partners, now, out);
  }

  /**
   * Contacts the most recently declared dead members and dead seeds. Random sampling from a whole day's tombstones
   * would rarely reach the other side of a network partition. A short `sync` is enough to make them respond with their
   * full table.
   */
  #contactRecentlyDead(called: readonly string[], now: Instant, out: SwimEffect[]): void {
    const dead = [...this.#table.entries()].filter(([member, { rank }]) => rank === 'dead' && !called.includes(member));
    const ageOf = (member: string): number => this.#tombstones.ageMs(member, now) ?? 0;
    const self = { member: this.#options.self, state: this.#self };
    dead.sort(([a], [b]) => ageOf(a) - ageOf(b));
    const seeds = dead.slice(RECENTLY_DEAD_MAX).filter(([member]) => this.#seeds.includes(member));
    for (const [member, state] of [...dead.slice(0, RECENTLY_DEAD_MAX), ...seeds.slice(0, RECENTLY_DEAD_MAX)])
      this.#send(member, { kind: 'sync', updates: [self, { member, state }] }, out);
  }

  #gossip(now: Instant, out: SwimEffect[]): void {
    const { relays = 3, gossipMs = 0, self } = this.#options;
    this.#gossipAt = Instant.add(now, gossipMs);
    for (const to of this.#order.others(relays, self))
      this.#send(to, { kind: 'news', updates: this.#piggyback(to) }, out);
  }

  #expireSuspicions(now: Instant, out: SwimEffect[]): void {
    for (const member of this.#suspicions.takeExpired(now)) {
      const state = this.#table.get(member);
      // Other members count this verdict as one more confirmation of their suspicion.
      const judged = { member, accuser: this.#options.self };
      if (state?.rank === 'suspect') this.#applyUpdate({ ...judged, state: { ...state, rank: 'dead' } }, now, out);
    }
  }

  #startProbe(now: Instant, out: SwimEffect[]): void {
    this.#probeAt = Instant.add(now, this.#health.scale(this.#periodMs));
    const target = this.#order.next();
    if (target === undefined || this.#self.rank === 'left') return;
    const relays = this.#order.others(this.#options.relays ?? 3, target);
    this.#seq += 1;
    const health = this.#health.score;
    this.#probe.step({ kind: 'probe', seq: this.#seq, target, relays, health }, now, this.#probeOut);
    this.#drainEffects(now, out);
  }

  #stalled(delayMs: number, now: Instant): void {
    if (!(delayMs > 0)) return;
    this.#health.stalled(delayMs);
    this.#probe.step({ kind: 'stalled' }, now, this.#probeOut);
    this.#relay.step({ kind: 'stalled' }, now, this.#relayOut);
    this.#suspicions.excuse(delayMs, this.#directTimeoutMs);
    this.#probeAt = Instant.of(Math.max(now, this.#probeAt));
    this.#syncAt = Instant.of(Math.max(now, this.#syncAt));
  }

  #leave(out: SwimEffect[]): void {
    const { self } = this.#options;
    this.#self = { ...this.#self, rank: 'left' };
    this.#table.observe(self, this.#self);
    const update = { member: self, state: this.#self };
    this.#queue.offer(update);
    for (const to of this.#order.others(this.#options.farewells ?? 4, self))
      this.#send(to, { kind: 'news', updates: [update] }, out);
  }

  #message(from: string, message: SwimMessage, now: Instant, out: SwimEffect[]): void {
    for (const update of message.updates) this.#receiveUpdate(update, now, out);
    switch (message.kind) {
      case 'ping':
        // Do not ack a ping meant for a previous owner of this address, so that the prober detects its failure.
        if (message.target === this.#options.self)
          this.#send(from, { kind: 'ack', seq: message.seq, updates: this.#piggybackWithSelf(from) }, out);
        return;
      case 'ping-req': {
        this.#seq += 1;
        const { seq: askedSeq, target } = message;
        this.#relay.step({ kind: 'ping-req', from, askedSeq, target, seq: this.#seq }, now, this.#relayOut);
        break;
      }
      case 'ack':
        this.#probe.step({ kind: 'ack', seq: message.seq }, now, this.#probeOut);
        this.#relay.step({ kind: 'ack', seq: message.seq }, now, this.#relayOut);
        break;
      case 'nack':
        this.#probe.step({ kind: 'nack', seq: message.seq, from }, now, this.#probeOut);
        break;
      case 'sync':
        this.#send(from, this.#sync('synced', now), out);
        return;
      case 'synced':
      case 'news':
        return;
    }
    this.#drainEffects(now, out);
  }

  #drainEffects(now: Instant, out: SwimEffect[]): void {
    for (const effect of this.#probeOut.splice(0)) {
      if (effect.kind === 'ping') this.#ping(effect.to, effect.seq, out);
      else if (effect.kind === 'ping-req') {
        const { seq, target, via } = effect;
        this.#send(via, { kind: 'ping-req', seq, target, updates: this.#piggyback(via) }, out);
      } else this.#verdict(effect, now, out);
    }
    for (const effect of this.#relayOut.splice(0)) {
      if (effect.kind === 'ping') this.#ping(effect.to, effect.seq, out);
      else this.#send(effect.to, { kind: effect.kind, seq: effect.seq, updates: this.#piggyback(effect.to) }, out);
    }
  }

  #ping(to: string, seq: number, out: SwimEffect[]): void {
    this.#send(to, { kind: 'ping', seq, target: to, updates: this.#piggybackWithSelf(to) }, out);
  }

  #verdict({ target, alive, healthDelta }: ProbeEffect & { kind: 'verdict' }, now: Instant, out: SwimEffect[]): void {
    this.#health.adjust(healthDelta);
    const state = this.#table.get(target);
    if (alive || state === undefined || (state.rank !== 'alive' && state.rank !== 'suspect')) return;
    const update = { member: target, state: { ...state, rank: 'suspect' }, accuser: this.#options.self } as const;
    this.#applyUpdate(update, now, out);
  }

  /**
   * Handles an update from another member. A reported death of a member that is not yet dead here is downgraded to a
   * suspicion, so that it can refute.
   */
  #receiveUpdate(update: MemberUpdate, now: Instant, out: SwimEffect[]): void {
    const { member, state, accuser, goneMs = 0 } = update;
    assert(goneMs >= 0, 'goneMs must not be negative');
    const held = this.#table.get(member);
    // Fast path: most updates are already known.
    if (state.rank === 'alive' && held !== undefined && compareMemberStates(state, held) <= 0) return;
    const isReportedDead = state.rank === 'dead' && held !== undefined && isLive(held) && member !== this.#options.self;
    if (!isReportedDead || compareMemberStates(state, held) <= 0) return this.#applyUpdate(update, now, out);
    const suspicion = { member, state: { ...state, rank: 'suspect' } } as const;
    this.#applyUpdate(accuser === undefined ? suspicion : { ...suspicion, accuser }, now, out);
    if (held.rank !== 'alive') return;
    this.#seq += 1;
    this.#ping(member, this.#seq, out);
  }

  /** Merges an update into the table, and queues it for gossip if it is new. */
  #applyUpdate(update: MemberUpdate, now: Instant, out: SwimEffect[]): void {
    const { member, state, accuser, goneMs = 0 } = update;
    if (member === this.#options.self) return this.#refute(state, out);
    const before = this.#table.get(member);
    // Ignore an expired tombstone for an unknown member, or members would pass it back and forth forever.
    if (before === undefined && goneMs >= this.#tombstoneMs) return;
    const observed = this.#observe(member, state, now, out);
    if (observed === 'full') return;
    if (observed === 'known') {
      const isNewConfirmation =
        state.rank === 'suspect' && accuser !== undefined && this.#suspicions.confirm(member, state, accuser);
      if (isNewConfirmation) this.#queue.offer(update);
      else this.#regossipRefutation(member, state, before);
      return;
    }
    this.#queue.offer(update);
    if (state.rank === 'suspect') this.#suspicions.start(member, state, accuser ?? '', this.#order.size + 1, now);
    else this.#suspicions.end(member);
    if (isLive(state)) {
      this.#order.add(member);
      this.#tombstones.remove(member);
    } else {
      this.#order.remove(member);
      this.#tombstones.add(member, now - goneMs);
    }
    out.push({ kind: 'member', member, state, before });
  }

  /** Records a state. If the table is full, a live member evicts the oldest tombstone. */
  #observe(member: string, state: MemberState, now: Instant, out: SwimEffect[]): Observation {
    const observed = this.#table.observe(member, state);
    if (observed !== 'full' || !isLive(state)) return observed;
    this.#expireSuspicions(now, out);
    const oldest = this.#tombstones.takeFirst();
    if (oldest === undefined) return 'full';
    this.#table.forget(oldest);
    return this.#table.observe(member, state);
  }

  #refute(accusation: MemberState, out: SwimEffect[]): void {
    const answer = refute(this.#self, accusation);
    if (answer === undefined) return this.#regossipRefutation(this.#options.self, accusation, this.#self);
    if (answer === 'superseded') {
      if (!this.#superseded) out.push({ kind: 'superseded', epoch: accusation.epoch });
      this.#superseded = true;
      return;
    }
    this.#self = answer;
    this.#table.observe(this.#options.self, answer);
    this.#queue.offer({ member: this.#options.self, state: answer });
    this.#health.adjust(1);
  }

  /** Gossips the refutation `held` again if the sender of `accusation` has evidently missed it. */
  #regossipRefutation(member: string, accusation: MemberState, held: MemberState | undefined): void {
    const isAccused = accusation.rank === 'suspect' || accusation.rank === 'dead';
    if (isAccused && held?.rank === 'alive') this.#queue.offer({ member, state: held });
  }

  /**
   * Returns the updates to piggyback on a message to `peer`. Any suspicion of the peer comes first, so that it can
   * refute.
   */
  #piggyback(peer: string): readonly MemberUpdate[] {
    const limit = retransmitLimit(this.#options.retransmitMultiplier ?? 4, this.#order.size + 1);
    const updates = this.#queue.take(this.#options.maxUpdates ?? 8, Math.max(1, limit));
    const held = this.#table.get(peer);
    if (held === undefined || held.rank === 'alive') return updates;
    const accuser = this.#options.self;
    return [{ member: peer, state: held, accuser }, ...updates.filter(({ member }) => member !== peer)];
  }

  /** Returns the updates to piggyback on a ping or ack, which also include this member's own state. */
  #piggybackWithSelf(peer: string): readonly MemberUpdate[] {
    const { self } = this.#options;
    const news = this.#piggyback(peer);
    return news.some(({ member }) => member === self) ? news : [...news, { member: self, state: this.#self }];
  }

  /**
   * Builds a full-state message. It names no accusers, because only a first-hand observation may confirm a suspicion.
   */
  #sync(kind: 'sync' | 'synced', now: Instant): SwimMessage {
    const updates: MemberUpdate[] = [];
    for (const [member, state] of this.#table.entries()) {
      const goneMs = this.#tombstones.ageMs(member, now);
      updates.push(goneMs === undefined ? { member, state } : { member, state, goneMs });
    }
    return { kind, updates };
  }

  /**
   * Picks sync partners that should be alive: one dead member or unseen seed, and one seed that has left. The latter
   * may have restarted without knowing any member.
   */
  #missing(): string[] {
    const missing = new Set<string>();
    for (const [member, { rank }] of this.#table.entries()) if (rank === 'dead') missing.add(member);
    for (const seed of this.#seeds) if (this.#table.get(seed) === undefined) missing.add(seed);
    const left = this.#seeds.filter((seed) => this.#table.get(seed)?.rank === 'left');
    return [[...missing], left].flatMap((some) => randomSample(this.#options.random, some, 1));
  }

  #send(to: string, message: SwimMessage, out: SwimEffect[]): void {
    out.push({ kind: 'send', to, message });
  }
}

const RECENTLY_DEAD_MAX = 8;

/** Returns whether a member is alive or suspect, as opposed to dead or left. */
function isLive({ rank }: MemberState): boolean {
  return rank === 'alive' || rank === 'suspect';
}
