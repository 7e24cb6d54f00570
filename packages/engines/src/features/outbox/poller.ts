import { Instant } from '@quorate/patterns/base';
import type { OutboxStore } from '../../ports/outbox-store.ts';
import { IDLE_POLL_MS } from '../../runtime/async/wait-loop.ts';
import { followWakeups } from '../../runtime/async/wakeups.ts';
import type { Context } from '../../runtime/context.ts';
import { NewMessages } from './relay-config.ts';

/** The first delay after any activity. A transaction that has just sent a message is about to commit. */
export const POLL_MIN_MS = 20;
/** An outbox counts as busy for this long after a message. */
const BUSY_MS = 30_000;

interface PollerConfig {
  readonly context: Context<unknown>;
  readonly name: string;
  readonly store: Pick<OutboxStore<unknown>, 'wakeups'>;
  readonly pollMs: number;
  readonly backsOff: boolean;
}

/**
 * Decides when to read an empty outbox again. The delay doubles up to `pollMs`, and any activity resets it. From then
 * on the wait loop looks on the relay's behalf.
 */
export class Poller {
  readonly #config: PollerConfig;
  readonly #poll: () => void;
  #delayMs = POLL_MIN_MS;
  #busyUntil = Number.NEGATIVE_INFINITY;
  /** Undefined while the relay is reading or has enough to do. */
  #next: { readonly at: number; readonly timer: Disposable } | undefined;

  constructor(config: PollerConfig, poll: () => void) {
    this.#config = config;
    this.#poll = poll;
  }

  /** Polls early whenever the store wakes the relay or this process sends a message, until `signal` aborts. */
  async listen(signal: AbortSignal): Promise<void> {
    const { context, name, store, pollMs } = this.#config;
    const open = (): AsyncIterable<void> | undefined => store.wakeups?.(name, signal);
    let wakeups = 0;
    const onWakeup = (): void => {
      // The first one may only mean that the store has begun to listen.
      if (wakeups++ > 0) this.reset();
      this.#hasten(0);
    };
    void followWakeups(context.env, { open, onWakeup, retryMs: pollMs, signal });
    for await (const _ of context.state(NewMessages).listen(name, signal)) {
      this.reset();
      this.#hasten(POLL_MIN_MS);
    }
  }

  /** Reports that messages have been sent or read. */
  reset(): void {
    this.#delayMs = POLL_MIN_MS;
    this.#busyUntil = this.#after(BUSY_MS);
  }

  schedule(): void {
    const { context, name, pollMs, backsOff } = this.#config;
    const delayMs = Math.min(this.#delayMs, pollMs);
    this.#delayMs = Math.min(2 * delayMs, pollMs);
    const isBusy = backsOff && this.#after(0) < this.#busyUntil;
    if (delayMs < pollMs || isBusy || !context.waitLoop.isShared) return this.#pollAt(this.#after(delayMs));
    this.cancel();
    const options = { pollMs: backsOff ? IDLE_POLL_MS : pollMs, backsOff };
    const timer = context.waitLoop.watch({ kind: 'outbox', name }, options, this.#onDue);
    this.#next = { at: Number.POSITIVE_INFINITY, timer };
  }

  cancel(): void {
    this.#next?.timer[Symbol.dispose]();
    this.#next = undefined;
  }

  /** Never postpones the next poll, or a steady stream of messages would prevent it. */
  #hasten(delayMs: number): void {
    this.#delayMs = POLL_MIN_MS;
    const at = this.#after(delayMs);
    if (this.#next !== undefined && at < this.#next.at) this.#pollAt(at);
  }

  #after(delayMs: number): Instant {
    return Instant.add(this.#config.context.env.clock.monotonic(), delayMs);
  }

  #pollAt(at: Instant): void {
    this.cancel();
    this.#next = { at, timer: this.#config.context.env.timers.at(at, this.#onDue) };
  }

  readonly #onDue = (): void => {
    this.#next = undefined;
    this.#poll();
  };
}
