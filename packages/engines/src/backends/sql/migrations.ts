/** The format of the SQL backends' migration lists. */
import { EngineError } from '../../runtime/errors/engine-error.ts';

/** One idempotent DDL statement. */
export interface MigrationStep {
  readonly sql: string;
  /** The unqualified name of the table, index or sequence that the statement creates. `prepare()` checks for it. */
  readonly creates?: string;
  /** For a table: a column of its primary key. `prepare()` rejects a table that has lost this key. */
  readonly keyColumn?: string;
  /** Replaces `sql` in `shared.migration`, if only `prepare()` can repeat `sql` safely. */
  readonly script?: readonly string[];
}

/**
 * One version of the schema. To change the schema, append a migration to the backend's list, and never edit one that
 * has been released. An index or a constraint that a later migration replaces is removed from the earlier one, though.
 *
 * The features that it does not concern must work without it, because the application's role may not be allowed to
 * run DDL. A statement that needs the migration then fails with `not-prepared` and the reason `schema-outdated`.
 */
export interface Migration {
  /** The position in the list, counting from 1. */
  readonly version: number;
  readonly steps: readonly MigrationStep[];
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
  'this feature needs a newer schema: call prepare() as the owner of the tables, or have the owner run the SQL in shared.migration';
