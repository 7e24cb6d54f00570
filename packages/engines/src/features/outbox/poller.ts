import { Instant } from '@quorate/patterns/base';
import type { OutboxStore } from '../../ports/outbox-store.ts';
import { followWakeups } from '../../runtime/async/wakeups.ts';
import type { Context } from '../../runtime/context.ts';
import { NewMessages } from './relay-config.ts';

/** The first delay after any activity. A transaction that has just sent a message is about to commit. */
export const POLL_MIN_MS = 20;

interface PollerConfig {
  readonly context: Context<unknown>;
  readonly name: string;
  readonly store: Pick<OutboxStore<unknown>, 'wakeups'>;
  readonly pollMs: number;
}

/** Decides when to read an empty outbox again. The delay doubles up to `pollMs`, and any activity resets it. */
export class Poller {
  readonly #config: PollerConfig;
  readonly #poll: () => void;
  #delayMs = POLL_MIN_MS;
  /** Undefined while the relay is reading or has enough to do. */
  #next: { readonly at: Instant; readonly timer: Disposable } | undefined;

  constructor(config: PollerConfig, poll: () => void) {
    this.#config = config;
    this.#poll = poll;
  }

  /** Polls early whenever the store wakes the relay or this process sends a message, until `signal` aborts. */
  async listen(signal: AbortSignal): Promise<void> {
    const { context, name, store, pollMs } = this.#config;
    const open = (): AsyncIterable<void> | undefined => store.wakeups?.(name, signal);
    void followWakeups(context.env, { open, onWakeup: () => this.#hasten(0), retryMs: pollMs, signal });
    for await (const _ of context.state(NewMessages).listen(name, signal)) this.#hasten(POLL_MIN_MS);
  }

  reset(): void {
    this.#delayMs = POLL_MIN_MS;
  }

  schedule(): void {
    const { pollMs } = this.#config;
    const delayMs = Math.min(this.#delayMs, pollMs);
    this.#delayMs = Math.min(2 * delayMs, pollMs);
    this.#pollAt(this.#after(delayMs));
  }

  cancel(): void {
    this.#next?.timer[Symbol.dispose]();
    this.#next = undefined;
  }

  /** Never postpones the next poll, or a steady stream of messages would prevent it. */
  #hasten(delayMs: number): void {
    this.reset();
    const at = this.#after(delayMs);
    if (this.#next !== undefined && at < this.#next.at) this.#pollAt(at);
  }

  #after(delayMs: number): Instant {
    return Instant.add(this.#config.context.env.clock.monotonic(), delayMs);
  }

  #pollAt(at: Instant): void {
    this.cancel();
    const timer = this.#config.context.env.timers.at(at, () => {
      this.#next = undefined;
      this.#poll();
    });
    this.#next = { at, timer };
  }
}
