/** Makes a write conditional on a lease. The statement locks the lease's row, as the guard of a transaction does. */
import type { Fence } from '../../ports/backend.ts';
import { leaseLost } from '../../runtime/errors/engine-error.ts';
import type { Row } from './client.ts';
import type { Tables } from './schema.ts';

/**
 * Parts of a `with` clause. `may` has one row if the lease is held, or if there is no fence.
 *
 * @param first The number of the first of the two `fenceParams`.
 */
export const whileHeld = ({ lease, lockTimeout }: Tables, first: number): string => `held as materialized (
  select 1 from ${lease} where name = $${first} and token = $${first + 1}::bigint and owner is not null for key share
), may as materialized (select 1 where ${lockTimeout} and ($${first}::text is null or exists (select from held)))`;

export const fenceParams = (under: Fence | undefined): unknown[] => [under?.name ?? null, String(under?.token ?? 0n)];

/** Returns the statement's row, or throws if its column `may` is false. That happens only with a fence. */
export function checkFence([row]: readonly Row[], under: Fence | undefined): Row {
  if (row?.['may'] === true) return row;
  throw leaseLost(under!);
}
