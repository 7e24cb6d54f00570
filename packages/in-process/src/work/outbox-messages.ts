/** The storage of an outbox, usually a table that the application writes in the same transaction as its own data. */
export interface OutboxMessages<M> {
  /**
   * Returns up to `limit` of the oldest messages, in order. Messages are identified by their `id`, if they have one.
   */
  read(limit: number): PromiseLike<readonly M[]> | readonly M[];
  /** Deletes a message that has been published or passed to `giveUp`. */
  sent(message: M): unknown;
}

export interface OutboxSource<M> extends OutboxMessages<M> {
  /** True for an in-memory array, which is not polled. */
  readonly isList: boolean;
}

/** Adapts an array or a user-supplied store. Sent messages are removed from the array. */
export function sourceOf<M>(messages: M[] | OutboxMessages<M>): OutboxSource<M> {
  if (Array.isArray(messages)) {
    const sent = (message: M): void => {
      const at = messages.indexOf(message);
      if (at >= 0) messages.splice(at, 1);
    };
    return { isList: true, read: (limit) => messages.slice(0, limit), sent };
  }
  if (typeof messages?.read !== 'function' || typeof messages.sent !== 'function')
    throw new TypeError('outbox: messages must be an array, or an object with read() and sent() methods');
  return { isList: false, read: (limit) => messages.read(limit), sent: (message) => messages.sent(message) };
}

/** A message's `id`, or else the message itself. A database returns a new object for the same row on each read. */
export function identityOf(message: unknown): unknown {
  return (message as { readonly id?: unknown } | null | undefined)?.id ?? message;
}
