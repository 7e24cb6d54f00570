/**
 * Gossip-style heartbeats. Each member increments its own counter and sends all counters it knows to `fanout` random
 * members. A member whose counter has not increased for `failMs` is declared dead. Its entry is kept for another
 * `failMs`, so that gossip from slower members does not revive it.
 *
 * Van Renesse, Minsky, Hayden, "A Gossip-Style Failure Detection Service", Middleware 1998, section 3 (T_gossip,
 * T_fail, T_cleanup = 2·T_fail). Differences from the paper:
 * - A counter is a pair of boot epoch and beat, so a restart counts as an increase.
 * - Local pauses do not count against other members.
 * - Seeds and lost members are retried, so that network partitions heal. The whole group sends about one such message
 *   per interval.
 *
 * Sends fanout·N messages per interval, each with N counters. Pure, with injected randomness. Each message and tick is
 * O(members).
 */

import { assert, Instant, type RandomNumber, randomSample } from '../base/index.ts';
import { expectTime } from '../base/numbers.ts';

export interface GossipHeartbeatOptions {
  readonly self: string;
  /** The boot epoch, from a durable counter that increases with every start. */
  readonly epoch: number;
  readonly random: RandomNumber;
  readonly intervalMs: number;
  /**
   * A member is declared dead if its counter does not increase for this long. Use several times
   * intervalMs·log2(members).
   */
  readonly failMs: number;
  /** The number of members to gossip to per interval. Default 1. */
  readonly fanout?: number;
  /** Maximum number of members tracked. Further members are ignored. Default 10,000. */
  readonly maxMembers?: number;
}

export interface BeatCount {
  readonly member: string;
  readonly epoch: number;
  readonly beat: number;
}

export type GossipHeartbeatInput =
  /** Sets the members to contact first. Seeds that are not known to be alive are retried periodically. */
  | { readonly kind: 'join'; readonly seeds: readonly string[] }
  | { readonly kind: 'gossip'; readonly counts: readonly BeatCount[] }
  | { readonly kind: 'stalled'; readonly delayMs: number }
  | { readonly kind: 'tick' };

export type GossipHeartbeatEffect =
  | { readonly kind: 'gossip'; readonly to: string; readonly counts: readonly BeatCount[] }
  | { readonly kind: 'verdict'; readonly member: string; readonly alive: boolean };

interface Known {
  epoch: number;
  beat: number;
  grewAt: number;
  alive: boolean;
  /** The member timed out during a local pause, so the verdict is deferred to the next round. */
  deferred: boolean;
}

/** Only this many recently lost members are retried, because most never return. */
const MAX_LOST = 100;

/**
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/membership/members.ts.
 */
export class GossipHeartbeat {
  readonly #options: GossipHeartbeatOptions;
  readonly #known = new Map<string, Known>();
  readonly #lost = new Set<string>();
  #seeds: readonly string[] = [];
  #epoch: number;
  #beat = 0;
  #tries = 0;
  #nextAt: Instant;

  constructor(options: GossipHeartbeatOptions, now: Instant) {
    const { intervalMs, failMs, epoch, fanout = 1, maxMembers = 1 } = options;
    assert(intervalMs > 0, `intervalMs must be above 0, not ${intervalMs}`);
    assert(failMs > intervalMs && Number.isFinite(failMs), `failMs must be above intervalMs and finite, not ${failMs}`);
    assert(Number.isSafeInteger(epoch), `epoch must be a safe integer, not ${epoch}`);
    assert(Number.isInteger(fanout) && fanout >= 1, `fanout must be an integer of 1 or more, not ${fanout}`);
    assert(maxMembers >= 1, `maxMembers must be 1 or more, not ${maxMembers}`);
    expectTime(now);
    this.#options = options;
    this.#epoch = epoch;
    this.#nextAt = Instant.add(now, options.intervalMs * options.random());
  }

  get deadline(): Instant {
    return this.#nextAt;
  }

  /** The other members that are believed to be alive. */
  get alive(): readonly string[] {
    return [...this.#known].filter(([, { alive }]) => alive).map(([member]) => member);
  }

  step(input: GossipHeartbeatInput, now: Instant, out: GossipHeartbeatEffect[]): void {
    expectTime(now);
    switch (input.kind) {
      case 'join':
        this.#seeds = input.seeds.filter((seed) => seed !== this.#options.self);
        return;
      case 'gossip':
        for (const count of input.counts) this.#merge(count, now, out);
        return;
      case 'stalled':
        if (!(input.delayMs > 0)) return;
        for (const known of this.#known.values()) known.grewAt = Math.min(now, known.grewAt + input.delayMs);
        return;
      case 'tick':
        if (now >= this.#nextAt) this.#round(now, out);
    }
  }

  #merge({ member, epoch, beat }: BeatCount, now: Instant, out: GossipHeartbeatEffect[]): void {
    assert(Number.isSafeInteger(epoch) && Number.isSafeInteger(beat), 'epoch and beat must be safe integers');
    if (member === this.#options.self) return this.#adoptOwnCounter(epoch, beat);
    const known = this.#known.get(member);
    if (known === undefined) {
      if (this.#known.size >= (this.#options.maxMembers ?? 10_000)) return;
      this.#known.set(member, { epoch, beat, grewAt: now, alive: true, deferred: false });
      this.#lost.delete(member);
      out.push({ kind: 'verdict', member, alive: true });
      return;
    }
    if (epoch < known.epoch || (epoch === known.epoch && beat <= known.beat)) return;
    known.epoch = epoch;
    known.beat = beat;
    known.grewAt = now;
    known.deferred = false;
    if (known.alive) return;
    known.alive = true;
    out.push({ kind: 'verdict', member, alive: true });
  }

  /**
   * Adopts a higher counter that others hold for this member, which happens if the epoch was not durable. Otherwise
   * they would ignore this member until its old entry expires.
   */
  #adoptOwnCounter(epoch: number, beat: number): void {
    if (epoch < this.#epoch || (epoch === this.#epoch && beat <= this.#beat)) return;
    this.#epoch = epoch;
    this.#beat = beat;
  }

  #round(now: Instant, out: GossipHeartbeatEffect[]): void {
    const { self, intervalMs, failMs, fanout = 1, random } = this.#options;
    this.#nextAt = Instant.add(now, intervalMs);
    this.#beat += 1;
    const counts: BeatCount[] = [{ member: self, epoch: this.#epoch, beat: this.#beat }];
    const partners: string[] = [];
    for (const [member, known] of this.#known) {
      const silentMs = now - known.grewAt;
      if (known.alive && silentMs >= failMs) {
        // More than an interval overdue means that this process was paused and may have unread gossip. Wait one round.
        if (known.deferred || silentMs - failMs <= intervalMs) {
          known.alive = false;
          out.push({ kind: 'verdict', member, alive: false });
        } else known.deferred = true;
      }
      if (!known.alive && silentMs >= 2 * failMs) this.#lose(member);
      // Do not gossip the counters of dead members, which would revive them elsewhere.
      if (!known.alive) continue;
      counts.push({ member, epoch: known.epoch, beat: known.beat });
      partners.push(member);
    }
    const chosen = randomSample(random, partners, fanout);
    if (this.#beat % (partners.length + 1) === 0 || partners.length === 0) chosen.push(...this.#missing(fanout));
    for (const to of chosen) out.push({ kind: 'gossip', to, counts });
  }

  #lose(member: string): void {
    this.#known.delete(member);
    this.#lost.add(member);
    if (this.#lost.size <= MAX_LOST) return;
    for (const first of this.#lost) {
      this.#lost.delete(first);
      return;
    }
  }

  /** Picks members to retry, alternating between seeds and lost members so that neither group starves. */
  #missing(count: number): string[] {
    this.#tries += 1;
    const seeds = this.#seeds.filter((seed) => this.#known.get(seed)?.alive !== true);
    const lost = [...this.#lost];
    const turn = seeds.length === 0 || (lost.length > 0 && this.#tries % 2 === 0) ? lost : seeds;
    return randomSample(this.#options.random, turn, count);
  }
}
