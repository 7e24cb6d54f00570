import type { OnEvent } from '../platform/events.ts';
import type { RuntimeOptions } from '../platform/runtime.ts';

/** Options of `outbox`. */
export interface OutboxOptions<M> extends RuntimeOptions {
  /**
   * Returns a message's ordering key. Messages with the same key are published in order, and different keys
   * concurrently. By default all messages are published in order, one at a time.
   */
  readonly keyOf?: ((message: M) => string) | undefined;
  /** Timeout of `publish`, in milliseconds. After it, the message is published again. Default 30,000. */
  readonly timeoutMs?: number | undefined;
  /** Interval at which a store is polled for new messages, in milliseconds. Default 1,000. */
  readonly pollMs?: number | undefined;
  /**
   * Dead-letter handler. Receives a message that has failed `attemptsMax` times, or with an error whose `retryable` is
   * false. The relay then continues. Without it, the message is retried indefinitely and blocks those behind it.
   */
  readonly giveUp?: ((message: M, why: string) => unknown) | undefined;
  /** Number of attempts before a message goes to `giveUp`, which must be set too. Default 10. */
  readonly attemptsMax?: number | undefined;
  /** Listener for failures. None by default. */
  readonly onEvent?: OnEvent<OutboxEvent<M>> | undefined;
}

/** Reports a failed attempt to publish a message (`failed`) or to read the store (`unread`). */
export type OutboxEvent<M> =
  | { readonly kind: 'failed'; readonly message: M; readonly attempt: number; readonly error: unknown }
  /** Reading the store failed. It will be read again. */
  | { readonly kind: 'unread'; readonly error: unknown };

/** A running outbox relay. */
export interface OutboxRelay {
  /** Checks for new messages now. Call it after adding to an array, which is not polled. */
  wake(): void;
  /** Resolves when all messages have been published. */
  idle(): Promise<void>;
  /** Stops the relay. Resolves when the calls in flight have finished. */
  close(): Promise<void>;
}
