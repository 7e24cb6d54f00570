/** The options, inputs and effects of `OutboxRelay`. */
import type { OutboxEntry } from './outbox.ts';

export interface OutboxRelayOptions<M = never> {
  /** Maximum number of concurrent sends. Default 64. */
  readonly sendingMax?: number;
  /** Maximum number of messages read ahead: unacknowledged ones, or with `each`, unsettled ones. Default 1,024. */
  readonly aheadMax?: number;
  /**
   * Maximum total size of the messages read ahead. The number that fit is estimated from the largest message of the
   * last read, so one read may exceed it. Default: no limit.
   */
  readonly aheadSize?: { readonly max: number; of(message: M): number };
  /** The timeout after which a `send` is retried. Also applies to `park`, and by default to `read`. */
  readonly sendMs: number;
  /** The timeout after which a `read` is retried. Default: `sendMs`. */
  readonly readMs?: number;
  /** Set to false if the driver queues sends and reports their timeouts itself, as `failed`. Default true. */
  readonly timesSends?: boolean;
  /** Maximum number of attempts before a message is parked (dead-lettered). Default 10. */
  readonly attemptsMax?: number;
  /** The delay after a failed attempt, numbered from 1. Must not be negative. Default: 100 ms, doubling up to 30 s. */
  readonly delayMs?: (attempt: number) => number;
  /**
   * Whether a poison message is parked with all later messages of its key (`hold-key`, which preserves their order) or
   * alone (`skip`). Default `hold-key`.
   */
  readonly whenPoisoned?: 'hold-key' | 'skip';
  /**
   * What an `acknowledge` effect covers. `up-to` (the default) covers all positions up to the given one, which suits a
   * log.
   *
   * `each` covers one message, which suits a table: a failing receiver then blocks neither the deletion nor the reading
   * of other messages. The relay keeps only the first message of a failing key in memory, and re-reads the rest by key
   * once that is delivered. It does the same, keeping a few, for a key that fills `aheadMax`. Parked messages are not
   * acknowledged.
   */
  readonly acknowledges?: 'up-to' | 'each';
  /**
   * With `each`: the maximum number of keys in one `read`. Raise it if reading by key scans the whole outbox. Default
   * 1.
   */
  readonly keysMax?: number;
}

export type OutboxRelayInput<M> =
  /** Must be the first input. `acknowledgedTo` is the position stored in the outbox. */
  | { readonly kind: 'start'; readonly acknowledgedTo: number }
  /** The outbox may have new messages. */
  | { readonly kind: 'stored' }
  /** The read with this `id` failed. It is retried immediately. */
  | { readonly kind: 'unread'; readonly id: number }
  /**
   * The result of `Outbox.after` for the `read` with this `id` (by default, the latest). Set `isCut` if there may be
   * more entries although fewer than `limit` were returned.
   */
  | {
      readonly kind: 'entries';
      readonly entries: readonly OutboxEntry<M>[];
      readonly id?: number;
      readonly isCut?: boolean;
    }
  /** The receiver has the message, from this attempt or an earlier one. */
  | { readonly kind: 'delivered'; readonly position: number }
  /**
   * A send failed. Set `isPoison` if the message can never succeed. Pass `attempt`, so that a late failure is not
   * attributed to the current attempt, which is the default.
   */
  | {
      readonly kind: 'failed';
      readonly position: number;
      readonly isPoison: boolean;
      readonly why: string;
      readonly attempt?: number;
      /** The minimum delay before a retry, as requested by the receiver. */
      readonly retryAfterMs?: number;
    }
  /** The result of `Outbox.park` for a `park` effect. */
  | { readonly kind: 'parked'; readonly position: number; readonly isDone: boolean }
  | { readonly kind: 'tick' };

export type OutboxRelayEffect<M> =
  /**
   * Call `Outbox.after`. Only one read is in flight at a time. With `each`, `key` restricts it to one key, and `keys`
   * (only if `keysMax` is above 1) to several.
   */
  | {
      readonly kind: 'read';
      readonly after: number;
      readonly limit: number;
      readonly id: number;
      readonly key?: string;
      readonly keys?: readonly string[];
    }
  | { readonly kind: 'send'; readonly entry: OutboxEntry<M>; readonly attempt: number }
  /**
   * Call `Outbox.acknowledge`, or `Outbox.remove` with `each`. Of several `up-to` acknowledgements only the last is
   * needed. None has to be made durable promptly.
   */
  | { readonly kind: 'acknowledge'; readonly position: number }
  /** Call `Outbox.park`. */
  | { readonly kind: 'park'; readonly position: number; readonly holdsKey: boolean; readonly why: string };
