/** The one request with which a coordinator asks what is due, on behalf of all its idle features. */
import type { QueueClaimRequest, QueueRetention } from './queue-store.ts';

/**
 * What an idle feature is waiting for.
 *
 * - `queue`: a job can be claimed, or `QueueStore.maintain` can make one claimable. `versions` and `keyQueue` are
 *   those of the claim that would follow. A backend may ignore them.
 * - `retention`: a finished job, a dead letter or the id of an expired job is older than its period.
 * - `outbox`: it has a message that is not a dead letter.
 * - `stream`: it has events without a position, its head differs from `head`, or the versions of the records in `set`
 *   do not add up to `versions`.
 * - `lease`: it is free.
 * - `alarms`: a row of one of these actor shards is due within `withinMs`.
 * - `records`: nothing is ever due. The answer lists the first `limit` records with this prefix, in key order.
 */
export type DueQuery =
  | { readonly kind: 'outbox' | 'lease'; readonly name: string }
  | ({ readonly kind: 'queue'; readonly name: string } & Pick<QueueClaimRequest, 'versions' | 'keyQueue'>)
  | ({ readonly kind: 'retention'; readonly name: string } & Omit<QueueRetention, `keep${string}Max`>)
  | {
      readonly kind: 'stream';
      readonly name: string;
      readonly head: number;
      readonly set: string;
      readonly versions: number;
    }
  | { readonly kind: 'alarms'; readonly group: string; readonly shards: readonly number[]; readonly withinMs: number }
  | { readonly kind: 'records'; readonly prefix: string; readonly limit: number };

/** The answer to a {@link DueQuery}. It may report work that does not exist, but must not miss any. */
export interface DueAnswer {
  /** Milliseconds until the work is due: 0 if it is due now, and `Infinity` if none is scheduled. */
  readonly dueInMs: number;
  /** For a `records` query. */
  readonly records?: readonly { readonly key: string; readonly revision: bigint }[];
  /** True if the store's `wakeups` are known to arrive for this work. The coordinator then asks less often. */
  readonly isNotified?: boolean;
}

/** The optional methods of a backend that let idle features share their polls. Without them, each polls by itself. */
export interface DueWork {
  /**
   * Answers all queries in one read-only request, in their order. Return undefined for a kind that the backend does not
   * know, and its feature polls by itself. Later releases add kinds.
   */
  due?(queries: readonly DueQuery[]): Promise<readonly (DueAnswer | undefined)[]>;
  /**
   * Calls `listener` for every write that can make work due sooner or change a record, until the result is disposed.
   * The coordinator then repeats a query only after a write. Only a backend that cannot lose a notification may have
   * it.
   */
  onWrite?(listener: () => void): Disposable;
}
