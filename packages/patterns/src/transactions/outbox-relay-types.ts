/** What an `OutboxRelay` is given, and what it asks for. */
import type { OutboxEntry } from './outbox.ts';

export interface OutboxRelayOptions<M = never> {
  /** Messages that are being sent at once. Default 64. */
  readonly sendingMax?: number;
  /** Messages that are read beyond what is acknowledged; with `each`, that are read and not settled. Default 1,024. */
  readonly aheadMax?: number;
  /** The same for their size together. How many fit is judged by the largest of those that were read last, so one read may bring more. Default: no bound. */
  readonly aheadSize?: { readonly max: number; of(message: M): number };
  /** An answer is waited for so long; then the message is sent again. So are those to `read` and `park`, which are asked for again. */
  readonly sendMs: number;
  /** After which a read is asked anew. Default: `sendMs`. */
  readonly readMs?: number;
  /** False: a `send` is waited for until it is answered. For a driver that begins it later, and says `failed` when its time is up. Default true. */
  readonly timesSends?: boolean;
  /** How often a message is sent before it is parked. Default 10. */
  readonly attemptsMax?: number;
  /** How long to wait after attempt `attempt`, from 1; at least 0. Default: 100 ms, doubled each time, to 30 s. */
  readonly delayMs?: (attempt: number) => number;
  /** A poison message is set aside: with all later ones of its key (`hold-key`, order is kept), or alone. Default `hold-key`. */
  readonly whenPoisoned?: 'hold-key' | 'skip';
  /**
   * What an `acknowledge` speaks of. `up-to`: everything up to that position, which suits a log. `each`: that message alone, which suits a table: what one receiver does
   * not take keeps nothing else, neither there nor from being read. Of a key that fails only the first message is kept here, and the rest is read again, by its key, when
   * that has been taken; likewise the first few of a key that fills `aheadMax`. What was parked is not acknowledged. Default `up-to`.
   */
  readonly acknowledges?: 'up-to' | 'each';
  /** With `each`: how many keys are read again in one `read`, which names them as `keys`. For outboxes in which that is a search through all that waits. Default 1. */
  readonly keysMax?: number;
}

export type OutboxRelayInput<M> =
  /** First. `acknowledgedTo`: what the outbox says. */
  | { readonly kind: 'start'; readonly acknowledgedTo: number }
  /** There may be more in the outbox. */
  | { readonly kind: 'stored' }
  /** That read has failed: it is asked anew at once. */
  | { readonly kind: 'unread'; readonly id: number }
  /** What `Outbox.after` gave for the `read` with this `id`; without one, for the last. `isCut`: there may be more, though these are fewer than `limit`. */
  | {
      readonly kind: 'entries';
      readonly entries: readonly OutboxEntry<M>[];
      readonly id?: number;
      readonly isCut?: boolean;
    }
  /** The receiver has it, now or from before. */
  | { readonly kind: 'delivered'; readonly position: number }
  /** `isPoison`: it will never be taken. `attempt`: which one has failed, so that what comes late does not count for the one under way; without it, that one. */
  | {
      readonly kind: 'failed';
      readonly position: number;
      readonly isPoison: boolean;
      readonly why: string;
      readonly attempt?: number;
      /** The receiver does not want it again before that. */
      readonly retryAfterMs?: number;
    }
  /** What `Outbox.park` gave for a `park`. */
  | { readonly kind: 'parked'; readonly position: number; readonly isDone: boolean }
  | { readonly kind: 'tick' };

export type OutboxRelayEffect<M> =
  /** Call `Outbox.after`. One at a time. `key`, with `each` only: messages of that key alone. `keys`, with `keysMax` only: of these. */
  | {
      readonly kind: 'read';
      readonly after: number;
      readonly limit: number;
      readonly id: number;
      readonly key?: string;
      readonly keys?: readonly string[];
    }
  | { readonly kind: 'send'; readonly entry: OutboxEntry<M>; readonly attempt: number }
  /** Call `Outbox.acknowledge`; with `each`, `Outbox.remove`. Of several `up-to` the last is enough. None need be durable soon. */
  | { readonly kind: 'acknowledge'; readonly position: number }
  /** Call `Outbox.park`. */
  | { readonly kind: 'park'; readonly position: number; readonly holdsKey: boolean; readonly why: string };
