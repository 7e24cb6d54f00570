export interface Message<M = unknown> {
  /** Messages with the same key are delivered in the order in which they were sent; those of different keys beside each other. */
  readonly key: string;
  /** Anything that JSON can hold. */
  readonly body: M;
}

export interface Delivery<M = unknown> extends Message<M> {
  /** The same whenever this message comes: hand it on, so that its receiver can tell a repetition. */
  readonly id: string;
  /** Larger than that of all earlier messages of the key. */
  readonly position: number;
  /** From 1; counted by each relay for itself. */
  readonly attempt: number;
  /** Aborts when the answer takes longer than `sendMs`, when another instance takes over, and when `close()` has waited for it in vain. */
  readonly signal: AbortSignal;
}

/**
 * Resolves when the receiver has the message. Rejects when it is to come again, no sooner than the error's `retryAfterMs`, up to an hour; with an error whose `retryable` is
 * false when it never will be taken.
 */
export type Deliver<M> = (delivery: Delivery<M>) => unknown;
