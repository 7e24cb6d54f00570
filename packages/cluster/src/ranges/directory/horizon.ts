import type { Clock } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import { TICKS_PER_MS } from '../protocol/transactions.ts';

/** A snapshot cannot be kept for longer than this, because its ranges keep every version written since. */
const SNAPSHOT_AGE_MAX_MS = 3_600_000;
const PINS_MAX = 65_536;

/**
 * Decides which old versions may be discarded: those that neither a recent nor a pinned snapshot can see.
 *
 * Pins are not replicated. A new leader instead waits one retention period, in which clients renew theirs. A wrong
 * horizon cannot cause a wrong read, because a range refuses snapshots from before its horizon.
 */
export class Horizon {
  value = 0;
  readonly #clock: Clock;
  readonly #retentionMs: number;
  readonly #notBefore: Instant;
  /** The pinned timestamps, and when each pin lapses. */
  readonly #pins = new Map<number, Instant>();

  constructor(clock: Clock, retentionMs: number) {
    this.#clock = clock;
    this.#retentionMs = retentionMs;
    this.#notBefore = Instant.add(clock.monotonic(), retentionMs);
  }

  pin(timestamp: number): void {
    if (this.#pins.size < PINS_MAX) this.#pins.set(timestamp, Instant.add(this.#clock.monotonic(), this.#retentionMs));
  }

  /** `now` must be an issued timestamp, so that no later snapshot can be below the horizon. */
  advance(now: number): void {
    const instant = this.#clock.monotonic();
    let horizon = now - this.#retentionMs * TICKS_PER_MS;
    for (const [timestamp, lapsesAt] of this.#pins) {
      if (lapsesAt <= instant || timestamp < now - SNAPSHOT_AGE_MAX_MS * TICKS_PER_MS) this.#pins.delete(timestamp);
      else horizon = Math.min(horizon, timestamp);
    }
    if (instant >= this.#notBefore) this.value = Math.max(this.value, horizon);
  }
}
