import { hasEnded } from './shared-channels.ts';
import type { Warnings } from './warnings.ts';

const RETRY_MS = 1000;

export const retryDelay = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, RETRY_MS).unref());

/** The subscriptions of one adapter to channels and presence rooms. */
export class Subscriptions {
  readonly #warnings: Warnings;
  readonly #listening: Set<AsyncIterator<unknown>> = new Set();
  #isClosed = false;

  constructor(warnings: Warnings) {
    this.#warnings = warnings;
  }

  /**
   * Passes each item of `source` to `handle`. If the subscription fails or falls behind, it subscribes again and the
   * missed items are lost. `begin` is called before each attempt.
   */
  async follow<T>(
    source: { [Symbol.asyncIterator](): AsyncIterableIterator<T> },
    handle: (item: T) => void,
    begin?: () => void,
  ): Promise<void> {
    while (!this.#isClosed) {
      let hasReceived = false;
      let items: AsyncIterableIterator<T> | undefined;
      try {
        items = source[Symbol.asyncIterator]();
        this.#listening.add(items);
        begin?.();
        for await (const item of items) {
          hasReceived = true;
          // Use a microtask, so that an exception in an application listener does not end the subscription.
          queueMicrotask(() => this.unlessTooDeep(() => handle(item)));
        }
        return;
      } catch (error) {
        if (hasEnded(error)) return;
        if (items === undefined) throw error;
        this.#warnings.warn(
          'This Socket.IO server cannot receive messages from the other servers and will retry',
          error,
        );
      } finally {
        this.#listening.delete(items!);
        void items?.return?.();
      }
      if (!hasReceived) await retryDelay();
    }
  }

  /** Drops a message that overflows the stack. A deeply nested client message may only just fit on its own server. */
  unlessTooDeep(handle: () => void): void {
    try {
      handle();
    } catch (error) {
      if (!(error instanceof RangeError && error.message.includes('call stack'))) throw error;
      this.#warnings.warn('Dropped a message from another Socket.IO server because it is nested too deeply', error);
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const each of this.#listening) void each.return?.();
  }
}
