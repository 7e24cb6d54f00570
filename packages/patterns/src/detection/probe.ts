/**
 * One SWIM probe round. It pings a member, asks relays to ping it if there is no ack, and then emits a verdict with an
 * adjustment to the local health score.
 *
 * Das, Gupta, Motivala, SWIM, DSN 2002, section 3.1. From Lifeguard (DSN-W 2018), section IV.A: relays send a `nack` if
 * they get no ack either, and timeouts grow with the local health score. Differences from the papers:
 * - The `alive` verdict is emitted as soon as an ack arrives.
 * - A phase restarts after a local pause, because the ack may be unread. It restarts only once, so a process that is
 *   always late still reaches a verdict.
 *
 *              probe             directTimeoutMs            periodMs
 *     idle ------------> direct -----------------> indirect ----------> idle (not alive)
 *      ^                  | ^ | ack                 | ^ | ack
 *      |             late +-+ |                late +-+ |
 *      +----------------------+-------------------------+  (alive)
 *
 * Pure: no clock, timers or randomness. O(relays).
 */

import { assert, Instant } from '../base/index.ts';
import { expectTime } from '../base/numbers.ts';

export interface ProbeOptions {
  /** How long to wait for a direct ack before asking relays. */
  readonly directTimeoutMs: number;
  /** Duration of the whole round, both direct and indirect. Must exceed `directTimeoutMs`. */
  readonly periodMs: number;
  /** A tick more than this long after `deadline` indicates a local pause. Default `directTimeoutMs`. */
  readonly stallMs?: number;
}

export type ProbeInput =
  /**
   * Starts a round identified by `seq`. Both timeouts are multiplied by `health + 1`, where `health` is the local
   * health score.
   */
  | {
      readonly kind: 'probe';
      readonly seq: number;
      readonly target: string;
      readonly relays: readonly string[];
      readonly health?: number;
    }
  | { readonly kind: 'ack'; readonly seq: number }
  /** The relay `from` is alive but got no ack from the target. */
  | { readonly kind: 'nack'; readonly seq: number; readonly from: string }
  /** The event loop was blocked until now. */
  | { readonly kind: 'stalled' }
  | { readonly kind: 'tick' };

export type ProbeEffect =
  | { readonly kind: 'ping'; readonly to: string; readonly seq: number }
  | { readonly kind: 'ping-req'; readonly via: string; readonly target: string; readonly seq: number }
  /**
   * The result. Pass `healthDelta` to `LocalHealth.adjust`: it is -1 for an ack, and otherwise the number of relays
   * that did not respond, or 1 if there were no relays.
   */
  | { readonly kind: 'verdict'; readonly target: string; readonly alive: boolean; readonly healthDelta: number };

interface Running {
  readonly seq: number;
  readonly target: string;
  readonly relays: readonly string[];
  readonly scale: number;
  readonly endsAt: Instant;
  /** This phase has already been restarted once. */
  readonly renewed: boolean;
}

type Round =
  | { readonly phase: 'idle' }
  | (Running & { readonly phase: 'direct' })
  | (Running & { readonly phase: 'indirect'; readonly nacks: Set<string> });

export class Probe {
  readonly #directMs: number;
  readonly #indirectMs: number;
  readonly #stallMs: number;
  #round: Round = { phase: 'idle' };

  constructor(options: ProbeOptions) {
    assert(options.directTimeoutMs > 0, `directTimeoutMs must be above 0, not ${options.directTimeoutMs}`);
    assert(
      options.periodMs > options.directTimeoutMs,
      `periodMs must be above directTimeoutMs (${options.directTimeoutMs}), not ${options.periodMs}`,
    );
    assert(Number.isFinite(options.periodMs), 'periodMs must be finite');
    assert(options.stallMs === undefined || options.stallMs > 0, `stallMs must be above 0, not ${options.stallMs}`);
    this.#directMs = options.directTimeoutMs;
    this.#indirectMs = options.periodMs - options.directTimeoutMs;
    this.#stallMs = options.stallMs ?? options.directTimeoutMs;
  }

  get idle(): boolean {
    return this.#round.phase === 'idle';
  }

  /** When to send the next `tick`, or undefined if no round is running. */
  get deadline(): Instant | undefined {
    return this.#round.phase === 'idle' ? undefined : this.#round.endsAt;
  }

  /** Handles one input. Effects are appended to `out` in the order in which they must run. */
  step(input: ProbeInput, now: Instant, out: ProbeEffect[]): void {
    expectTime(now);
    switch (input.kind) {
      case 'probe':
        return this.#start(input, now, out);
      case 'ack':
        // Ignore a late ack from an earlier round, which may have had another target.
        if (this.#round.phase !== 'idle' && input.seq === this.#round.seq) this.#finish(true, -1, out);
        return;
      case 'nack':
        return this.#nack(input.seq, input.from);
      case 'stalled':
        return this.#renew(now);
      case 'tick':
        return this.#tick(now, out);
    }
  }

  #start(input: ProbeInput & { kind: 'probe' }, now: Instant, out: ProbeEffect[]): void {
    assert(this.#round.phase === 'idle', 'cannot start a probe while a round is running');
    const { seq, target, relays } = input;
    const scale = (input.health ?? 0) + 1;
    assert(scale >= 1 && Number.isFinite(scale), 'health must be a finite number of 0 or more');
    const endsAt = Instant.add(now, this.#directMs * scale);
    this.#round = { phase: 'direct', seq, target, relays, scale, endsAt, renewed: false };
    out.push({ kind: 'ping', to: target, seq });
  }

  #nack(seq: number, from: string): void {
    const round = this.#round;
    if (round.phase === 'indirect' && seq === round.seq && round.relays.includes(from)) round.nacks.add(from);
  }

  #renew(now: Instant): void {
    const round = this.#round;
    if (round.phase === 'idle' || round.renewed) return;
    const durationMs = round.phase === 'direct' ? this.#directMs : this.#indirectMs;
    this.#round = { ...round, endsAt: Instant.add(now, durationMs * round.scale), renewed: true };
  }

  #tick(now: Instant, out: ProbeEffect[]): void {
    const round = this.#round;
    if (round.phase === 'idle' || now < round.endsAt) return;
    if (now - round.endsAt > this.#stallMs && !round.renewed) return this.#renew(now);
    if (round.phase === 'indirect') {
      const silent = round.relays.length - round.nacks.size;
      return this.#finish(false, round.relays.length === 0 ? 1 : silent, out);
    }
    for (const via of round.relays) out.push({ kind: 'ping-req', via, target: round.target, seq: round.seq });
    const endsAt = Instant.add(now, this.#indirectMs * round.scale);
    this.#round = { ...round, phase: 'indirect', nacks: new Set(), endsAt, renewed: false };
  }

  #finish(alive: boolean, healthDelta: number, out: ProbeEffect[]): void {
    assert(this.#round.phase !== 'idle', 'cannot finish a probe: no round is running');
    const { target } = this.#round;
    this.#round = { phase: 'idle' };
    out.push({ kind: 'verdict', target, alive, healthDelta });
  }
}
