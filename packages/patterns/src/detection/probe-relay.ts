/**
 * The relay side of an indirect probe. It pings a target on behalf of a requester and forwards the `ack`, or sends a
 * `nack` on timeout.
 *
 * SWIM (DSN 2002), section 3.1 (ping-req); Lifeguard (DSN-W 2018), section IV.A. The nack is sent before the
 * requester's round ends, so the requester can tell a failed target from its own connectivity problem. Unlike in the
 * papers, requests beyond `maxPending` get an immediate nack.
 *
 * Pure. O(1) per message, and O(expired requests) per tick.
 */

import { assert, Instant } from '../base/index.ts';
import { expectTime } from '../base/numbers.ts';

export interface ProbeRelayOptions {
  /**
   * How long to wait for an ack before sending a nack. Keep it well below the requester's indirect phase. Lifeguard
   * uses 80% of the direct timeout.
   */
  readonly nackAfterMs: number;
  /** Maximum number of relayed pings in flight. Default 1,024. */
  readonly maxPending?: number;
}

export type ProbeRelayInput =
  /** `askedSeq` is the requester's sequence number. `seq` is the relay's own for the ping, and must never be reused. */
  | {
      readonly kind: 'ping-req';
      readonly from: string;
      readonly askedSeq: number;
      readonly target: string;
      readonly seq: number;
    }
  | { readonly kind: 'ack'; readonly seq: number }
  /**
   * The event loop was blocked, so acks may be unread. Each pending request has its timeout restarted, at most once.
   */
  | { readonly kind: 'stalled' }
  | { readonly kind: 'tick' };

export type ProbeRelayEffect =
  | { readonly kind: 'ping'; readonly to: string; readonly seq: number }
  | { readonly kind: 'ack' | 'nack'; readonly to: string; readonly seq: number };

interface Pending {
  readonly to: string;
  readonly askedSeq: number;
  readonly endsAt: Instant;
  readonly renewed: boolean;
}

export class ProbeRelay {
  readonly #nackAfterMs: number;
  readonly #maxPending: number;
  /** Keyed by the relay's own `seq`. Insertion order is also the order of `endsAt`. */
  readonly #pending = new Map<number, Pending>();

  constructor(options: ProbeRelayOptions) {
    assert(
      options.nackAfterMs > 0 && Number.isFinite(options.nackAfterMs),
      `nackAfterMs must be above 0 and finite, not ${options.nackAfterMs}`,
    );
    this.#nackAfterMs = options.nackAfterMs;
    this.#maxPending = options.maxPending ?? 1024;
    assert(this.#maxPending >= 0, `maxPending must not be negative, got ${this.#maxPending}`);
  }

  get deadline(): Instant | undefined {
    for (const { endsAt } of this.#pending.values()) return endsAt;
    return undefined;
  }

  step(input: ProbeRelayInput, now: Instant, out: ProbeRelayEffect[]): void {
    expectTime(now);
    switch (input.kind) {
      case 'ping-req': {
        const { from: to, askedSeq, target, seq } = input;
        if (this.#pending.size >= this.#maxPending) {
          out.push({ kind: 'nack', to, seq: askedSeq });
          return;
        }
        this.#pending.set(seq, { to, askedSeq, endsAt: Instant.add(now, this.#nackAfterMs), renewed: false });
        out.push({ kind: 'ping', to: target, seq });
        return;
      }
      case 'ack': {
        const asked = this.#pending.get(input.seq);
        if (asked === undefined) return;
        this.#pending.delete(input.seq);
        out.push({ kind: 'ack', to: asked.to, seq: asked.askedSeq });
        return;
      }
      case 'stalled': {
        const endsAt = Instant.add(now, this.#nackAfterMs);
        for (const [seq, asked] of this.#pending)
          if (!asked.renewed) this.#pending.set(seq, { ...asked, endsAt, renewed: true });
        return;
      }
      case 'tick':
        for (const [seq, { to, askedSeq, endsAt }] of this.#pending) {
          if (now < endsAt) return;
          this.#pending.delete(seq);
          out.push({ kind: 'nack', to, seq: askedSeq });
        }
    }
  }
}
