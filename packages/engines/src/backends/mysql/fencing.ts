/** How a write, or a transaction of the application, depends on a lease. */

import type { Fence } from '../../ports/backend.ts';
import { leaseLost, ROLL_BACK } from '../../runtime/errors/engine-error.ts';
import type { Query } from './client.ts';
import { bytes } from './expressions.ts';

type Tables = Readonly<Record<'lease' | 'fence', string>>;

const lastIn = ({ fence }: Tables): string => `select 1 as held from ${fence} where name = ? and token = ?`;
const overIn = ({ lease }: Tables): string =>
  `select 1 from ${lease} where name = ? and token >= ? and (token > ? or owner is null)`;

/**
 * Finds one row if the lease is held, and keeps others from taking it until the transaction ends. Its parameters: those of `fenceOf`. The fence is read as it is now. The
 * lease may be seen as it was when the transaction began to look, before it was taken: so it must not be known to be over.
 */
export const heldIn = (tables: Tables): string =>
  `${lastIn(tables)} and not exists (${overIn(tables)}) limit 1 lock in share mode`;

export function fenceOf({ name, token }: Fence): unknown[] {
  const [key, number] = [bytes(name), Number(token)];
  return [key, number, key, number, number];
}

/** A no of `heldIn` is confirmed in two statements: with `exists`, MySQL may find nothing when `kill query` meets it, and give no error. */
export async function checkHeld(query: Query, tables: Tables, under: Fence): Promise<void> {
  if ((await query(heldIn(tables), fenceOf(under))).count > 0) return;
  const isHeld =
    (await isLast(query, tables, under)) && (await query(overIn(tables), fenceOf(under).slice(2))).count === 0;
  if (!isHeld) throw leaseLost(under);
}

/** By the fence alone, which says that nobody has had it since: a look at the lease would fix what the application's transaction sees from then on. */
export async function guard(query: Query, tables: Tables, under: Fence): Promise<void> {
  if (!(await isLast(query, tables, under))) throw leaseLost(under, ROLL_BACK);
}

async function isLast(query: Query, tables: Tables, { name, token }: Fence): Promise<boolean> {
  return (await query(`${lastIn(tables)} lock in share mode`, [bytes(name), Number(token)])).count > 0;
}
