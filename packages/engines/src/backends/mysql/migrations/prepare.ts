/** The schema part of `prepare()`: migrates if that is necessary and allowed. */
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { admittedSchema, creatingSteps, unqualified } from '../../sql/migrations.ts';
import type { Query } from '../client.ts';
import { IN_TRANSACTION } from '../driver/in-transaction.ts';
import { isAlreadyDefined, isDuplicateKey, isReadOnly } from '../errors.ts';
import { either } from '../expressions.ts';
import { CLAIMS, type Tables, tablesIn } from '../schema.ts';
import { existingTables } from './existing-tables.ts';
import { migrationsFor } from './list.ts';
import { createDatabase, fillClaims, recordVersions } from './script.ts';

export async function prepareSchema(query: Query, database: string | undefined): Promise<void> {
  const tables = tablesIn(database);
  const migrations = migrationsFor(tables);
  const existing = await existingTables(query, database, migrations);
  const version = existing.has(unqualified(tables.migration)) ? await checkedVersion(query, tables) : 0;
  const steps = migrations.flatMap(({ steps }) => steps).filter(({ creates }) => !(creates && existing.has(creates)));
  const migrate = async (): Promise<void> => {
    if (database !== undefined && existing.size === 0) await query(createDatabase(database));
    for (const { sql } of steps) await query(sql).catch(ignoreExisting);
    await query(recordVersions(tables));
  };
  // Early builds did not create the quota table, and only quotas need it.
  const isUsable = creatingSteps(migrations.slice(0, 1)).every(
    ({ creates }) => existing.has(creates) || creates === unqualified(tables.quota),
  );
  if (!isUsable) await migrate();
  else {
    try {
      const isLatest = steps.every(({ creates }) => !creates) && version >= migrations.length;
      if (!isLatest && (await mayUpgrade(query))) await migrate();
    } catch (error) {
      // The features of the first release work without the upgrade.
      if (!(error instanceof EngineError && (error.code === 'refused' || isReadOnly(error)))) throw error;
    }
  }
  await ensureClaims(query, tables);
}

function ignoreExisting(error: unknown): void {
  if (!isAlreadyDefined(error)) throw error;
}

export async function checkedVersion(query: Query, tables: Tables): Promise<number> {
  const { rows } = await query(`select * from ${tables.migration} order by version desc limit 1`);
  return admittedSchema('MySQL', rows[0], migrationsFor(tables)).version;
}

/** DDL would commit a transaction that the application has open, and a privileged user could run it on a replica. */
async function mayUpgrade(query: Query): Promise<boolean> {
  if ((((await query('do 1')).serverStatus ?? 0) & IN_TRANSACTION) !== 0) return false;
  return (await query(`select 1 from dual where concat(@@read_only) in ('0', 'OFF') limit 1`)).count > 0;
}

/**
 * `insert ignore` locks each row that exists, which `once()` mistakes for a key in progress. An empty table is
 * therefore filled with a plain `insert`: of several instances that start together, all but one fail at the first row.
 */
async function ensureClaims(query: Query, tables: Tables): Promise<void> {
  const claims = await countClaims(query, tables);
  if (claims === CLAIMS) return;
  await query(fillClaims(tables, claims === 0 ? 'insert' : 'insert ignore')).catch((error) => {
    if (!isDuplicateKey(error)) throw error;
  });
}

/** Under `read uncommitted`, the count includes rows that another instance is still inserting, so this waits for it. */
async function countClaims(query: Query, { claim }: Tables): Promise<number> {
  const count = `select count(*) as claims, ${either('@@tx_isolation', '@@transaction_isolation')} as level from ${claim}`;
  const { claims, level } = (await query(count)).rows[0] ?? {};
  if (Number(claims) === 0 || String(level) !== 'READ-UNCOMMITTED') return Number(claims);
  await query(`select place from ${claim} limit 1 lock in share mode`);
  return Number((await query(count)).rows[0]?.['claims']);
}
