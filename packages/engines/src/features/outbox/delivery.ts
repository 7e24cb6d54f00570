/** An outbox message. */
export interface Message<M = unknown> {
  /** The ordering key. Messages with the same key are delivered in order, and different keys concurrently. */
  readonly key: string;
  /** Any storable value. */
  readonly body: M;
}

/** A message as the relay passes it to the delivery function. */
export interface Delivery<M = unknown> extends Message<M> {
  /** A unique id that is the same on every attempt. Pass it on, so that the receiver can detect duplicates. */
  readonly id: string;
  /** Greater than the position of every earlier message with the same key. */
  readonly position: number;
  /** The number of this attempt, starting at 1. It includes the failed attempts of earlier relays. */
  readonly attempt: number;
  /** Aborts after `runMaxMs`, when another instance takes over, and when the timeout of `close()` expires. */
  readonly signal: AbortSignal;
}

/**
 * Delivers one message. Resolve when the receiver has accepted it.
 *
 * If the function rejects, or resolves with a `Response` that is not `ok`, the message is retried. The error's
 * `retryAfterMs` or the response's `Retry-After` delays the retry, by up to an hour. An error whose `retryable` is
 * false dead-letters the message immediately.
 */
export type Deliver<M> = (delivery: Delivery<M>) => unknown;

/** The id for a receiver. A stream's event has a `uniqueId` if its `id` is unique only within that stream. */
export const outgoingIdOf = ({ id, uniqueId }: { readonly id: string; readonly uniqueId?: string }): string =>
  uniqueId ?? id;
