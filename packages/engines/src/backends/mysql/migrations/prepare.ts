/** The schema part of `prepare()`: provides what is missing if it may, and names the rest. */
import { type EngineEnv, sleep } from '../../../runtime/async/time.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import type { Warnings } from '../../../runtime/warnings.ts';
import { MigrationProgress } from '../../sql/migration-progress.ts';
import { admittedSchema, incompleteSchema, type MigrationStep, stepsOf, unqualified } from '../../sql/migrations.ts';
import type { Query } from '../client.ts';
import { IN_TRANSACTION } from '../driver/in-transaction.ts';
import { isConflict, isDuplicateKey, isLocked } from '../errors.ts';
import { either, withoutTimeout } from '../expressions.ts';
import { CLAIMS, type Tables, tablesIn } from '../schema.ts';
import { deniedPrivileges, existingTables } from './existing-tables.ts';
import { migrationsFor } from './list.ts';
import { createDatabase, fillClaims, recordVersions } from './script.ts';

export interface PrepareOptions {
  readonly env: EngineEnv;
  readonly warnings: Warnings;
  readonly database: string | undefined;
}

const RETRY_MS = 250;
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
  if (existing.size === 0) {
    if (database !== undefined) await query(createDatabase(database));
    await migrate(query, options, pending);
  } else if (missing.length > 0) {
    if (version > migrations.length || !(await mayUpgrade(query)))
      throw incompleteSchema('MySQL', missing, AS_PRIVILEGED);
    using progress = new MigrationProgress(options.env, options.warnings, 'MySQL');
    await migrate(query, options, pending, progress).catch((error: unknown) => {
      if (!(error instanceof EngineError && error.code === 'refused')) throw error;
      throw incompleteSchema('MySQL', missing, `The migration has failed: ${error.message}`, error);
    });
  }
  const denied = await deniedPrivileges(query, database, migrations);
  if (denied.length > 0) throw incompleteSchema('MySQL', denied, 'Grant them to this user');
  await ensureClaims(query, tables);
}

async function holding(query: Query, conditions: readonly string[]): Promise<boolean[]> {
  const { rows } = await query(`select ${conditions.map((each, at) => `${each} as c${at}`).join(', ')} limit 1`);
  return conditions.map((_, at) => Number(rows[0]?.[`c${at}`]) === 1);
}

/** DDL commits by itself, so the next call continues after an interruption. The version is recorded last. */
async function migrate(
  query: Query,
  { env, database }: PrepareOptions,
  steps: readonly MigrationStep[],
  progress?: MigrationProgress,
): Promise<void> {
  for (const [index, step] of steps.entries()) {
    progress?.step(index, steps.length, step.name);
    while (!(await tryStep(query, step))) await sleep(env, RETRY_MS);
  }
  await query(recordVersions(tablesIn(database)));
}

/** Returns false if a lock was in the way. Another process may run the same step, so that this one fails. */
async function tryStep(query: Query, { sql, isDone }: MigrationStep): Promise<boolean> {
  try {
    await query(withoutTimeout(sql));
  } catch (error) {
    if (isDone !== undefined && (await holding(query, [isDone]))[0]) return true;
    if (isLocked(error) || isConflict(error)) return false;
    throw error;
  }
  return true;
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
