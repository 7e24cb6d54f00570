/**
 * The common part of the heartbeat topologies: sends heartbeats, monitors peers, and emits a verdict when a peer's
 * status changes. A topology only defines its `HeartbeatLinks`. Joshi, "Patterns of Distributed Systems", 2023, chapter
 * "HeartBeat".
 *
 * A tick that is more than one interval late means that this process was paused and may have unread heartbeats. Overdue
 * peers then get one more interval.
 *
 * Pure. A heartbeat is O(1), and a tick is O(recipients + monitored peers).
 */

import { assert, Instant } from '../base/index.ts';
import { expectTime } from '../base/numbers.ts';
import type { FailureDetector } from './failure-detector.ts';

export interface HeartbeatLinks {
  readonly sendTo: readonly string[];
  readonly watch: readonly string[];
}

export interface HeartbeatOptions {
  readonly self: string;
  /** All distinct members, including `self`, in any order. Every member must be given the same set. */
  readonly members: readonly string[];
  readonly intervalMs: number;
  /** Creates the failure detector for a monitored member. */
  readonly detector: (member: string) => FailureDetector;
}

export type HeartbeatInput =
  | { readonly kind: 'heartbeat'; readonly from: string }
  /** The membership changed. Members that are still monitored keep their detectors. */
  | { readonly kind: 'members'; readonly members: readonly string[] }
  /** The event loop was blocked for the last `delayMs`. That time does not count against any peer. */
  | { readonly kind: 'stalled'; readonly delayMs: number }
  | { readonly kind: 'tick' };

export type HeartbeatEffect =
  | { readonly kind: 'heartbeat'; readonly to: string }
  /** The status of `member` changed. Monitored members are initially considered alive. */
  | { readonly kind: 'verdict'; readonly member: string; readonly alive: boolean };

interface Watched {
  readonly detector: FailureDetector;
  alive: boolean;
  /** If the peer timed out during a local pause, the instant to which its verdict is deferred. */
  judgeAt: Instant | undefined;
}

export class HeartbeatExchange {
  readonly #options: HeartbeatOptions;
  readonly #linksOf: (members: readonly string[]) => HeartbeatLinks;
  readonly #watched = new Map<string, Watched>();
  #sendTo: readonly string[] = [];
  #sendAt: Instant;

  constructor(options: HeartbeatOptions, linksOf: (members: readonly string[]) => HeartbeatLinks, now: Instant) {
    assert(
      options.intervalMs > 0 && Number.isFinite(options.intervalMs),
      `intervalMs must be above 0 and finite, not ${options.intervalMs}`,
    );
    expectTime(now);
    this.#options = options;
    this.#linksOf = linksOf;
    this.#sendAt = now;
    this.#relink(options.members, now);
  }

  /** The members that this member monitors. */
  get watching(): readonly string[] {
    return [...this.#watched.keys()];
  }

  get deadline(): Instant | undefined {
    let next: number = this.#sendTo.length > 0 ? this.#sendAt : Number.POSITIVE_INFINITY;
    for (const { alive, detector, judgeAt } of this.#watched.values())
      if (alive) next = Math.min(next, judgeAt ?? detector.deadline ?? next);
    return Number.isFinite(next) ? Instant.of(next) : undefined;
  }

  step(input: HeartbeatInput, now: Instant, out: HeartbeatEffect[]): void {
    expectTime(now);
    switch (input.kind) {
      case 'heartbeat':
        return this.#heard(input.from, now, out);
      case 'members':
        return this.#relink(input.members, now);
      case 'stalled':
        for (const { detector } of this.#watched.values()) detector.stalled(input.delayMs, now);
        return;
      case 'tick':
        return this.#tick(now, out);
    }
  }

  #heard(from: string, now: Instant, out: HeartbeatEffect[]): void {
    const watched = this.#watched.get(from);
    if (watched === undefined) return;
    watched.detector.heartbeat(now);
    watched.judgeAt = undefined;
    if (watched.alive) return;
    watched.alive = true;
    out.push({ kind: 'verdict', member: from, alive: true });
  }

  #tick(now: Instant, out: HeartbeatEffect[]): void {
    if (now >= this.#sendAt) {
      for (const to of this.#sendTo) out.push({ kind: 'heartbeat', to });
      // Schedule from now rather than from the due time, to avoid a burst after a pause.
      this.#sendAt = Instant.add(now, this.#options.intervalMs);
    }
    for (const [member, watched] of this.#watched) {
      if (!watched.alive || watched.detector.available(now) || !this.#isJudged(watched, now)) continue;
      watched.alive = false;
      watched.judgeAt = undefined;
      out.push({ kind: 'verdict', member, alive: false });
    }
  }

  #isJudged(watched: Watched, now: Instant): boolean {
    const { intervalMs } = this.#options;
    if (watched.judgeAt !== undefined) return now >= watched.judgeAt;
    if (now - (watched.detector.deadline ?? now) <= intervalMs) return true;
    watched.judgeAt = Instant.add(now, intervalMs);
    return false;
  }

  #relink(members: readonly string[], now: Instant): void {
    const { sendTo, watch } = this.#linksOf(members);
    this.#sendTo = sendTo;
    const wanted = new Set(watch);
    for (const member of this.#watched.keys()) if (!wanted.has(member)) this.#watched.delete(member);
    for (const member of wanted) {
      if (this.#watched.has(member)) continue;
      const detector = this.#options.detector(member);
      // Start the detector now, so that a member that never sends a heartbeat also times out.
      detector.heartbeat(now);
      this.#watched.set(member, { detector, alive: true, judgeAt: undefined });
    }
  }
}
