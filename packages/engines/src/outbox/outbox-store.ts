import type { Backend, Fence } from '../ports.ts';

export interface OutboxMessage {
  /** 24 hex digits, drawn by who sends it. */
  readonly id: string;
  readonly key: string;
  /** JSON. */
  readonly body: string;
}

/** A message that has been committed and numbered. */
export interface NumberedMessage extends OutboxMessage {
  /** From 1, ascending; given after the commit, so that no reader passes one by that commits late. */
  readonly position: number;
  /** The read has ended here for its `sizeMax`: there may be more. */
  readonly isLastThatFits?: true;
}

export interface AsideMessage extends OutboxMessage {
  readonly why: string;
  /** Those behind it in its key wait too. */
  readonly holdsKey: boolean;
}

/** An outbox as listed by `shared.outboxes()`. */
export interface OutboxStatus {
  /** The name of the outbox. */
  readonly name: string;
  /** The number of undelivered messages, including those blocked by a dead letter. */
  readonly waiting: number;
  /** The number of dead letters. */
  readonly parked: number;
  /** When the oldest of these messages was sent, in milliseconds since the Unix epoch. Undefined if unknown. */
  readonly since?: number | undefined;
}

/** What an engine has besides that keeps messages until they are delivered. `outbox`: which one; a name as any other. */
export interface OutboxStore<Tx> {
  /** In this order, when the transaction commits, and not at all when it rolls back. On an engine without transactions at once. */
  append(tx: Tx, outbox: string, messages: readonly OutboxMessage[]): Promise<void>;
  /**
   * Numbers what has been committed since, and gives the first messages after `position`, of `key` or of all, in order. Those of a key that is held are neither given
   * nor numbered: an `unpark` at the same moment would not see that number, and put the earlier ones behind it. Rejects with `lease-lost` when there is something to number and another has had that lease.
   * `readTo`: the greatest position that this relay has been given. A failover may have set the numbers back: it gives none up to that, or rejects with `mismatch`.
   * `sizeMax`: it gives no more than fit into about so many bytes, but one in any case. A store may ignore that.
   */
  read(
    outbox: string,
    position: number,
    limit: number,
    under: Fence,
    key: string | undefined,
    readTo?: number,
    sizeMax?: number,
  ): Promise<readonly NumberedMessage[]>;
  /** The same of several keys in one search, of what has been numbered. Without it, keys that have failed catch up one by one. */
  readOf?(
    outbox: string,
    position: number,
    limit: number,
    keys: readonly string[],
    sizeMax?: number,
  ): Promise<readonly NumberedMessage[]>;
  /** These have been delivered, perhaps by a former relay. What has been set aside meanwhile stays: others may wait behind it. `ids`: theirs, for after a failover another message may have such a position. */
  remove(outbox: string, positions: readonly number[], ids?: readonly string[]): Promise<void>;
  /** Sets a message aside; `holdsKey`: and nothing of its key is read any more. False when there is none at that position. */
  park(
    outbox: string,
    position: number,
    holdsKey: boolean,
    why: string,
    under: Fence,
  ): Promise<boolean> | Promise<void>;
  /** What was set aside, not those that wait behind it; by position. */
  parked(outbox: string, limit: number): Promise<readonly AsideMessage[]>;
  /** Those that are not empty, by their names. */
  list?(): Promise<readonly OutboxStatus[]>;
  /** Lets a key go on: what was set aside of it comes again, in order, or with `drops` is given up. Gives how many messages that were. */
  unpark(outbox: string, key: string, drops: boolean): Promise<number>;
}

export interface OutboxEngine<Tx> extends Backend<Tx> {
  readonly outboxes?: OutboxStore<Tx>;
}
