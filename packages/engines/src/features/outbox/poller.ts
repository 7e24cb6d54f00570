import { Instant } from '@quorate/patterns/base';
import type { Context } from '../../runtime/context.ts';
import { NewMessages } from './relay-config.ts';

/** The first delay after any activity. A transaction that has just sent a message is about to commit. */
export const POLL_MIN_MS = 20;

interface PollerConfig {
  readonly context: Context<unknown>;
  readonly name: string;
  readonly pollMs: number;
}

/** Decides when to read an empty outbox again. The delay doubles up to `pollMs`, and any activity resets it. */
export class Poller {
  readonly #config: PollerConfig;
  readonly #poll: () => void;
  #delayMs = POLL_MIN_MS;
  #timer: Disposable | undefined;

  constructor(config: PollerConfig, poll: () => void) {
    this.#config = config;
    this.#poll = poll;
  }

  /** Polls early whenever this process sends a message, until `signal` aborts. */
  async listen(signal: AbortSignal): Promise<void> {
    const { context, name } = this.#config;
    for await (const _ of context.state(NewMessages).listen(name, signal)) {
      this.reset();
      if (this.#timer !== undefined) this.schedule();
    }
  }

  reset(): void {
    this.#delayMs = POLL_MIN_MS;
  }

  schedule(): void {
    const { context, pollMs } = this.#config;
    const delayMs = Math.min(this.#delayMs, pollMs);
    this.#delayMs = Math.min(2 * delayMs, pollMs);
    this.cancel();
    this.#timer = context.env.timers.at(Instant.add(context.env.clock.monotonic(), delayMs), () => {
      this.#timer = undefined;
      this.#poll();
    });
  }

  cancel(): void {
    this.#timer?.[Symbol.dispose]();
    this.#timer = undefined;
  }
}
