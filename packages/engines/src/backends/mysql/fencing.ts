/** Makes a write, or a transaction of the application, conditional on a lease. */
import type { Fence } from '../../ports/backend.ts';
import { leaseLost, ROLL_BACK } from '../../runtime/errors/engine-error.ts';
import type { Query, Result } from './client.ts';
import { bytes } from './expressions.ts';

type Tables = Readonly<Record<'lease' | 'fence', string>>;

const latestToken = ({ fence }: Tables): string => `select 1 as held from ${fence} where name = ? and token = ?`;
const endedLease = ({ lease }: Tables): string =>
  `select 1 from ${lease} where name = ? and token >= ? and (token > ? or owner is null)`;

/**
 * Returns a query and its parameters. The query finds one row if the lease is held, or if `under` is undefined. It
 * keeps other processes from acquiring the lease until the transaction ends.
 *
 * The fence row is read in its latest version. The lease row may come from a snapshot that predates the acquisition, so
 * the query only requires that the lease is not known to have ended.
 */
export function whileHeld(tables: Tables, under: Fence | undefined): [sql: string, values: unknown[]] {
  if (under === undefined) return ['select 1 as held', []];
  const [name, token] = [bytes(under.name), Number(under.token)];
  const sql = `${latestToken(tables)} and not exists (${endedLease(tables)}) limit 1 lock in share mode`;
  return [sql, [name, token, name, token, token]];
}

/**
 * If `kill query` hits a statement with `exists`, MySQL may change nothing and report no error. So this tries twice.
 */
export async function conditionalWrite(query: Query, sql: string, values: unknown[]): Promise<Result> {
  const result = await query(sql, values);
  return result.count === 0 && sql.includes(' exists (') ? query(sql, values) : result;
}

/** Rejects with `lease-lost` unless the lease is held. A negative result is confirmed without `exists`, as above. */
export async function checkHeld(query: Query, tables: Tables, under: Fence): Promise<void> {
  const [held, values] = whileHeld(tables, under);
  if ((await query(held, values)).count > 0) return;
  const isHeld =
    (await isLatest(query, tables, under)) && (await query(endedLease(tables), values.slice(2))).count === 0;
  if (!isHeld) throw leaseLost(under);
}

/**
 * Checks only the fence row, which shows that there has been no later holder. Reading the lease row would establish the
 * snapshot of the application's transaction.
 */
export async function guard(query: Query, tables: Tables, under: Fence): Promise<void> {
  if (!(await isLatest(query, tables, under))) throw leaseLost(under, ROLL_BACK);
}

async function isLatest(query: Query, tables: Tables, { name, token }: Fence): Promise<boolean> {
  return (await query(`${latestToken(tables)} lock in share mode`, [bytes(name), Number(token)])).count > 0;
}
