/** The optional parts of a backend, by name. A new one needs an entry here and a suite in `capabilityConformance`. */
import type { Backend } from './backend.ts';

/**
 * A feature that only some backends have, with the members of {@link Backend} that provide it.
 *
 * - `expiry`: `records.expire`, for `keepMs`.
 * - `rate-limits`: `meters`.
 * - `queues`, `streams`, `outboxes`, `actors`, `kv`: the member of that name.
 * - `workflows`: `queues`, which include a `JournalStore`.
 * - `guard`: `joined`, for fencing and writes in a transaction that the application has begun.
 * - `transactions`: `transactions` and `joined`, for asynchronous callbacks that Quorate runs in a transaction.
 * - `sync-transactions`: `syncTransactions`, for synchronous callbacks and `shared.within()`.
 */
export type Capability =
  | 'expiry'
  | 'rate-limits'
  | 'queues'
  | 'streams'
  | 'workflows'
  | 'outboxes'
  | 'actors'
  | 'kv'
  | 'guard'
  | 'transactions'
  | 'sync-transactions';

const IS_PROVIDED: Readonly<Record<Capability, <Tx>(backend: Backend<Tx>) => boolean>> = {
  expiry: ({ records }) => records.expire !== undefined,
  'rate-limits': ({ meters }) => meters !== undefined,
  queues: ({ queues }) => queues !== undefined,
  workflows: ({ queues }) => queues !== undefined,
  streams: ({ streams }) => streams !== undefined,
  outboxes: ({ outboxes }) => outboxes !== undefined,
  actors: ({ actors }) => actors !== undefined,
  kv: ({ kv }) => kv !== undefined,
  guard: ({ joined }) => joined !== undefined,
  transactions: ({ transactions, joined }) => transactions !== undefined && joined !== undefined,
  'sync-transactions': ({ syncTransactions }) => syncTransactions !== undefined,
};

/** Lists the capabilities of a backend. They follow from its members, so a backend does not declare them. */
export function capabilitiesOf<Tx>(backend: Backend<Tx>): readonly Capability[] {
  return (Object.keys(IS_PROVIDED) as Capability[]).filter((name) => IS_PROVIDED[name](backend));
}
