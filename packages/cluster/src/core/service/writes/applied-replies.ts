import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';

/** After this long, an applied write is answered even if this node has not caught up. */
const CATCH_UP_MS = 1000;

interface Time {
  readonly clock: Pick<Env['clock'], 'monotonic'>;
  readonly timers: Env['timers'];
}

interface Held {
  /** The index of the entry that produced the response. */
  readonly index: number;
  readonly until: Instant;
  readonly reply: () => void;
}

/** This node's progress in applying the log. */
export interface AppliedLog {
  readonly appliedIndex: number;
  /** Calls the listener when `appliedIndex` advances. */
  onApplied(listener: () => void): Disposable;
}

/**
 * Delays the responses to forwarded writes until this node has applied them too, so that a serializable read here sees
 * the caller's own write.
 */
export class AppliedReplies implements Disposable {
  readonly #env: Time;
  readonly #log: AppliedLog;
  readonly #subscription: Disposable;
  /** In arrival order, which is also the order of their deadlines. */
  #held: Held[] = [];
  #timer: Disposable | undefined;

  constructor(env: Time, log: AppliedLog) {
    this.#env = env;
    this.#log = log;
    this.#subscription = log.onApplied(() => this.#release());
  }

  /** Calls `reply` once the entry at `index` has been applied here, which may be immediately. */
  when(index: number, reply: () => void): void {
    if (index <= this.#log.appliedIndex) return reply();
    this.#held.push({ index, until: Instant.add(this.#env.clock.monotonic(), CATCH_UP_MS), reply });
    this.#arm();
  }

  #release(): void {
    if (this.#held.length === 0) return;
    const { appliedIndex } = this.#log;
    const now = this.#env.clock.monotonic();
    this.#let((held) => held.index <= appliedIndex || held.until <= now);
    this.#arm();
  }

  #let(go: (held: Held) => boolean): void {
    const before = this.#held;
    if (!before.some(go)) return;
    this.#held = before.filter((held) => !go(held));
    for (const held of before) if (go(held)) held.reply();
  }

  /** Arms a single timer for the oldest held response. */
  #arm(): void {
    const first = this.#held[0];
    if (first === undefined || this.#timer !== undefined) return;
    this.#timer = this.#env.timers.at(first.until, () => {
      this.#timer = undefined;
      this.#release();
    });
  }

  /** Releases all held responses, because their writes have been applied. */
  [Symbol.dispose](): void {
    this.#subscription[Symbol.dispose]();
    this.#timer?.[Symbol.dispose]();
    this.#let(() => true);
  }
}
