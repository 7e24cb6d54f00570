/** `prepare()`: checks the server and the schema, provides what is missing if it may, and names the rest. */
import type { EngineEnv } from '../../../runtime/async/time.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import type { Warnings } from '../../../runtime/warnings.ts';
import { refuseIncompatible } from '../../sql/compatible-servers.ts';
import { warnOfLostWrites } from '../../sql/durability-warning.ts';
import { MigrationProgress } from '../../sql/migration-progress.ts';
import { creatingSteps, failedUpgrade, incompleteSchema } from '../../sql/migrations.ts';
import { isPool, type PostgresClient, type Query } from '../client.ts';
import { qualify, tablesIn } from '../schema.ts';
import { inspect, type SchemaState } from './inspection.ts';
import { migrationsFor } from './list.ts';
import { migrationScript, QUIETLY } from './script.ts';
import { sequencesBehind } from './sequences.ts';
import { openSession } from './session.ts';
import { Upgrade } from './upgrade.ts';

export interface PrepareOptions {
  readonly env: EngineEnv;
  readonly warnings: Warnings;
  readonly client: PostgresClient;
  readonly schema: string | undefined;
}

const AS_OWNER =
  'Run quorate migrate or call prepare() as the owner of the tables, or have the owner run the SQL in shared.migration';

export async function prepareSchema(query: Query, options: PrepareOptions): Promise<void> {
  const { schema, warnings } = options;
  const [server] = await query(`select version() as version, current_setting('synchronous_commit') as commits`);
  refuseIncompatible('PostgreSQL', String(server?.['version']));
  if (server?.['commits'] === 'off') warnOfLostWrites(warnings, 'PostgreSQL', 'synchronous_commit = off');
  let state = await inspect(query, schema);
  const isDamaged = state.missing.length > 0 || state.refusing !== undefined;
  if (isDamaged && (state.home === undefined || mayRepair(state))) {
    await migrate(query, options, state);
    state = await inspect(query, schema);
  }
  if (state.exposed !== undefined)
    warnings.once(
      'QUORATE_EXPOSED',
      `PostgreSQL: roles of a REST gateway, such as anon or authenticated, have access to ${state.exposed}, so web clients may be able to read stored results and change locks. Run the SQL in shared.migration as the owner of the tables, and revoke any privileges that these roles or public still have`,
    );
  // The application may not use these functions, so they are no reason to stop it.
  if (state.refusing !== undefined)
    warnings.once(
      'QUORATE_SCHEMA',
      `PostgreSQL: these functions refuse to run, because public may execute them: ${state.refusing}. ${AS_OWNER}`,
    );
  if (state.denied.length > 0)
    throw incompleteSchema('PostgreSQL', state.denied, 'Have the owner of the tables grant them to this role');
  if (state.missing.length > 0)
    throw incompleteSchema(
      'PostgreSQL',
      state.missing,
      state.isNewer ? 'A later release has migrated the schema, so run its quorate migrate' : AS_OWNER,
    );
  await checkSequences(query, options, state);
}

const mayRepair = ({ mayMigrate, isNewer }: SchemaState): boolean => mayMigrate && !isNewer;

async function checkSequences(query: Query, options: PrepareOptions, state: SchemaState): Promise<void> {
  const { schema } = options;
  const tables = creatingSteps(migrationsFor(tablesIn(schema))).map(({ creates }) => qualify(schema, creates));
  let behind = await sequencesBehind(query, tables);
  if (behind.length > 0 && mayRepair(state)) {
    await migrate(query, options, state);
    behind = await sequencesBehind(query, tables);
  }
  if (behind.length === 0) return;
  throw new EngineError(
    'not-prepared',
    `PostgreSQL: these sequences are behind their tables, as after logical replication, so new work would overtake stored work: ${behind.join(', ')}. ${AS_OWNER}`,
  );
}

/**
 * Adds new tables beside the existing ones. In the schema of the role, a new set would hide them. A single
 * connection may be in a transaction of the application, so it gets one statement.
 */
async function migrate(query: Query, options: PrepareOptions, { home, missing }: SchemaState): Promise<void> {
  const { env, warnings, client, schema } = options;
  using progress = new MigrationProgress(env, warnings, 'PostgreSQL');
  try {
    using session = await openSession(env, client, query);
    if (home !== undefined && isPool(client))
      return await new Upgrade(env, session, home, progress).run(missing.length === 0);
    if (home !== undefined) progress.begin('is running as one statement');
    await runScript(session.query, home ?? schema);
  } catch (error) {
    throw failedUpgrade('PostgreSQL', home === undefined ? [] : missing, progress.failure(error));
  }
}

/** Above `read committed`, a run that has waited for another reads an outdated catalog, and can fail in many ways. */
async function runScript(query: Query, schema: string | undefined): Promise<void> {
  await query(migrationScript(schema, [QUIETLY])).catch(async (error: unknown) => {
    const state = await inspect(query, schema).catch(() => undefined);
    if (state?.missing.length !== 0) throw error;
  });
}
