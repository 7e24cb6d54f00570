/** The schema part of `prepare()`: provides what is missing if it may, and names the rest. */
import type { EngineEnv } from '../../../runtime/async/time.ts';
import type { Warnings } from '../../../runtime/warnings.ts';
import { MigrationProgress } from '../../sql/migration-progress.ts';
import {
  admittedSchema,
  failedUpgrade,
  incompleteSchema,
  type MigrationStep,
  stepsOf,
  unqualified,
} from '../../sql/migrations.ts';
import type { MysqlClient, Query } from '../client.ts';
import { IN_TRANSACTION } from '../driver/in-transaction.ts';
import { isDuplicateKey } from '../errors.ts';
import { either } from '../expressions.ts';
import { CLAIMS, type Tables, tablesIn } from '../schema.ts';
import { deniedPrivileges, existingTables } from './existing-tables.ts';
import { migrationsFor } from './list.ts';
import { createDatabase, fillClaims, recordVersions } from './script.ts';
import { holding, runStep } from './steps.ts';

export interface PrepareOptions {
  readonly env: EngineEnv;
  readonly warnings: Warnings;
  readonly client: MysqlClient;
  readonly database: string | undefined;
}

const AS_PRIVILEGED =
  'Run quorate migrate or the SQL in shared.migration as a privileged user, and grant this user select, insert, update and delete on the tables quorate_*';

export async function prepareSchema(query: Query, options: PrepareOptions): Promise<void> {
  const { database } = options;
  const tables = tablesIn(database);
  const migrations = migrationsFor(tables);
  const existing = await existingTables(query, database, migrations);
  const version = existing.has(unqualified(tables.migration)) ? await checkedVersion(query, tables) : 0;
  const steps = stepsOf(migrations);
  const conditions = steps.map(
    (step) => step.isDone ?? `${step.creates === undefined ? step.version <= version : existing.has(step.creates)}`,
  );
  const done = await holding(query, conditions);
  const pending = steps.filter((_, at) => !done[at]);
  const missing = pending.flatMap(({ name }) => name ?? []);
  if (version < migrations.length) missing.unshift(`schema version ${migrations.length}`);
  if (existing.size === 0) await migrate(query, options, pending, true);
  else if (missing.length > 0) {
    if (version > migrations.length || !(await mayUpgrade(query)))
      throw incompleteSchema('MySQL', missing, AS_PRIVILEGED);
    await migrate(query, options, pending, false).catch((error: unknown) => {
      throw failedUpgrade('MySQL', missing, error);
    });
  }
  const denied = await deniedPrivileges(query, database, migrations);
  if (denied.length > 0) throw incompleteSchema('MySQL', denied, 'Grant them to this user');
  await ensureClaims(query, tables);
}

/** DDL commits by itself, so the next call continues after an interruption. The version is recorded last. */
async function migrate(
  query: Query,
  { env, warnings, client, database }: PrepareOptions,
  steps: readonly MigrationStep[],
  isNew: boolean,
): Promise<void> {
  using progress = new MigrationProgress(env, warnings, 'MySQL');
  try {
    if (isNew && database !== undefined) await query(createDatabase(database));
    for (const [index, step] of steps.entries()) {
      if (!isNew) progress.step(index, steps.length, step.name);
      await runStep(env, client, query, step);
    }
    await query(recordVersions(tablesIn(database)));
  } catch (error) {
    throw progress.failure(error);
  }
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
