/** The format of the SQL backends' migration lists, and the rules for their versions. */
import { EngineError } from '../../runtime/errors/engine-error.ts';

/** One idempotent statement. `prepare()` may be interrupted after any step, and then repeats it. */
export interface MigrationStep {
  readonly sql: string;
  /** What the step provides, such as "index quorate_expiry_until". Errors and progress reports use it. */
  readonly name?: string;
  /** The unqualified name of the table, index or sequence that the statement creates. */
  readonly creates?: string;
  /** For a table: a column of its primary key. `prepare()` rejects a table that has lost this key. */
  readonly keyColumn?: string;
  /**
   * An SQL condition on the catalog that holds if the step is not needed. `prepare()` checks it at every start. A step
   * that has neither this nor `creates`, such as a change of rows, is needed until its version is recorded.
   */
  readonly isDone?: string;
  /** For a change of rows on MySQL: an SQL condition that holds if there is nothing to change. */
  readonly isNeedless?: string;
  /** Replaces `sql` in `shared.migration`, if only `prepare()` can repeat `sql` safely. */
  readonly script?: readonly string[];
  /** For an index on PostgreSQL: the statement that builds it without blocking writes to `table`. */
  readonly concurrent?: { readonly table: string; readonly sql: string };
}

/**
 * One version of the schema. To change the schema, append a migration to the backend's list, and never edit one that
 * has been released. An index or a constraint that a later migration replaces is removed from the earlier one, though,
 * and a column that a guard renames has its new name there.
 */
export interface Migration {
  /** The position in the list, counting from 1. */
  readonly version: number;
  /**
   * Whether processes that know only the previous version can go on writing, so that a deployment can roll forward and
   * back. Otherwise this becomes the oldest version that may write.
   */
  readonly isAdditive?: boolean;
  /**
   * Makes the server reject the writes of older processes that are still running, by renaming a column that each such
   * statement names. This costs the statements of the current release nothing. A release that is not additive needs one
   * guard. Guards run before all steps, so the steps of every version use the current names.
   */
  readonly guard?: readonly MigrationStep[];
  readonly steps: readonly MigrationStep[];
}

export interface VersionedStep extends MigrationStep {
  readonly version: number;
}

/** All steps in the order in which they run. */
export const stepsOf = (migrations: readonly Migration[]): VersionedStep[] =>
  (['guard', 'steps'] as const).flatMap((part) =>
    migrations.flatMap((migration) => migration[part]?.map((step) => ({ ...step, version: migration.version })) ?? []),
  );

/** What a database records about its schema. */
export interface StoredSchema {
  /** 0 if none is recorded. */
  readonly version: number;
  /** A process may write if its list of migrations reaches this version. */
  readonly oldestWriter: number;
}

/** What a database records after each of `migrations`. */
export const recordsOf = (migrations: readonly Migration[]): StoredSchema[] =>
  migrations.map(({ version }) => ({
    version,
    oldestWriter: migrations.slice(0, version).findLast(({ isAdditive }) => !isAdditive)!.version,
  }));

/** The rows of {@link recordsOf} as an SQL list. */
export const versionRows = (migrations: readonly Migration[]): string =>
  recordsOf(migrations)
    .map(({ version, oldestWriter }) => `(${version}, ${oldestWriter})`)
    .join(', ');

/**
 * Interprets the last row of the table of migrations, and refuses a schema that no longer admits this release. A row
 * without `oldest_writer` admits only its own version.
 */
export function admittedSchema(
  product: string,
  row: Readonly<Record<string, unknown>> | undefined,
  migrations: readonly Migration[],
): StoredSchema {
  const version = Number(row?.['version'] ?? 0);
  const oldestWriter = Number(row?.['oldest_writer'] ?? version);
  if (oldestWriter <= migrations.length) return { version, oldestWriter };
  throw new EngineError(
    'unsupported',
    `${product}: the schema has version ${version} and admits only processes of version ${oldestWriter} or later, but this release of Quorate has version ${migrations.length}: upgrade this process, or restore a backup from before the upgrade`,
    { outcome: 'not-applied' },
  );
}

/** Removes the schema or database from the name of one of Quorate's tables. */
export const unqualified = (name: string): string => name.slice(name.lastIndexOf('quorate_'));

/** Returns the first column of a table definition, which by convention belongs to the primary key. */
export const firstColumn = (columns: string): string => /\w+/.exec(columns)![0];

/** The steps of `migrations` that create something. */
export const creatingSteps = (migrations: readonly Migration[]): (MigrationStep & { readonly creates: string })[] =>
  migrations.flatMap(({ steps }) =>
    steps.flatMap((step) => (step.creates ? [{ ...step, creates: step.creates }] : [])),
  );

/** The tables that the core features use. If any other is missing, the schema may only need an upgrade. */
const CORE_TABLE = /quorate_(?:lease|fence|record|log|meter|quota|claim|outbox|outbox_number|waiting)\b/;

/** Translates a server's "no such table" error. `advice` names the backend's option that pins the tables' location. */
export function missingTable(serverMessage: string, advice: string, cause: unknown): EngineError {
  if (CORE_TABLE.test(serverMessage) || !/quorate_\w+['"]/.test(serverMessage))
    return new EngineError(
      'not-prepared',
      `${serverMessage}: call prepare() once, or run the SQL in shared.migration; ${advice}`,
      { cause },
    );
  const message = `${serverMessage}: either the tables are somewhere else, or ${UPGRADE_ADVICE}; ${advice}`;
  return new EngineError('not-prepared', message, { cause, reason: 'schema-outdated' });
}

/** Translates a server's "no such column" error. */
export const missingColumn = (serverMessage: string, cause: unknown): EngineError =>
  new EngineError('not-prepared', `${serverMessage}: ${UPGRADE_ADVICE}`, { cause, reason: 'schema-outdated' });

export const UPGRADE_ADVICE =
  'the schema does not match this release: unless a later release has migrated it, call prepare() as the owner of the tables, or have the owner run the SQL in shared.migration';

const NAMED_MAX = 12;

/** The error of a `prepare()` that could not provide everything. `missing` has the names of steps and privileges. */
export function incompleteSchema(
  product: string,
  missing: readonly string[],
  advice: string,
  cause?: unknown,
): EngineError {
  const others = missing.length > NAMED_MAX ? `; and ${missing.length - NAMED_MAX} more` : '';
  const message = `${product}: these are missing or outdated: ${missing.slice(0, NAMED_MAX).join('; ')}${others}. ${advice}`;
  return new EngineError('not-prepared', message, { reason: 'schema-outdated', ...(cause !== undefined && { cause }) });
}

/** The error of an upgrade that has failed. The catalog does not show every ban on DDL, such as an event trigger. */
export function failedUpgrade(product: string, missing: readonly string[], error: unknown): unknown {
  if (missing.length === 0 || !(error instanceof EngineError && error.code === 'refused')) return error;
  return incompleteSchema(product, missing, error.message.replace(`${product}: the`, 'The'), error);
}
