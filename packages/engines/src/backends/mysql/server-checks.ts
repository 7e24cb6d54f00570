/** Checks of the server's configuration. */
import { isTransient } from '../../runtime/errors/classify.ts';
import { EngineError, invalid } from '../../runtime/errors/engine-error.ts';
import type { Warnings } from '../../runtime/warnings.ts';
import { refuseIncompatible } from '../sql/compatible-servers.ts';
import { warnOfLostWrites } from '../sql/durability-warning.ts';
import type { Query } from './client.ts';
import { GROUP_CHECKS_ADVICE } from './errors.ts';

export async function checkProduct(query: Query): Promise<void> {
  const { rows } = await query('select version() as version, @@version_comment as comment');
  refuseIncompatible('MySQL', Object.values(rows[0] ?? {}).join(' '));
}

/** If the binary log is on, it decides after a crash what was committed. By default, MariaDB does not sync it. */
const SETTINGS =
  'select @@autocommit as autocommit, @@innodb_flush_log_at_trx_commit as flushes, if(@@log_bin, @@sync_binlog, 1) as syncs';

/** Rejects if autocommit is off, and warns if a crash can lose committed writes. */
export async function checkDurability(query: Query, warnings: Warnings): Promise<void> {
  const { autocommit = 1, flushes = 1, syncs = 1 } = (await query(SETTINGS)).rows[0] ?? {};
  if (Number(autocommit) === 0)
    throw invalid("client must have autocommit enabled, or Quorate's writes would never be committed");
  const unsafe = [
    ...([0, 2].includes(Number(flushes)) ? [`innodb_flush_log_at_trx_commit = ${flushes}`] : []),
    ...(Number(syncs) === 1 ? [] : [`sync_binlog = ${syncs}`]),
  ];
  if (unsafe.length > 0) warnOfLostWrites(warnings, 'MySQL', unsafe.join(' and '));
}

const GROUP_CHECKS = 'group_replication_enforce_update_everywhere_checks';
const CLUSTER_MODE = `show variables where variable_name in ('wsrep_on', 'group_replication_single_primary_mode', '${GROUP_CHECKS}')`;
const MULTI_PRIMARY = ['wsrep_on,ON', 'group_replication_single_primary_mode,OFF'];

/** Returns each setting as `name,value`. */
async function clusterMode(query: Query): Promise<string[]> {
  // A proxy may not support this statement.
  const { rows } = await query(CLUSTER_MODE).catch((error: unknown) =>
    isTransient(error) || Object(error).reason === 'login-rejected' ? Promise.reject(error) : { rows: [] },
  );
  return rows.map((row) => Object.values(row).join());
}

/** Returns an error if the server would reject every write to a queue. */
export async function queueRefusal(query: Query): Promise<EngineError | undefined> {
  const hasChecks = (await clusterMode(query)).includes(`${GROUP_CHECKS},ON`);
  return hasChecks ? new EngineError('refused', `MySQL: ${GROUP_CHECKS_ADVICE}`) : undefined;
}

/**
 * The members of a multi-primary cluster do not see each other's row locks. Most such clusters are used through a
 * single member, but only the application can know that.
 */
export async function refuseSeveralWriters(query: Query): Promise<void> {
  if (!(await clusterMode(query)).some((setting) => MULTI_PRIMARY.includes(setting))) return;
  throw new EngineError(
    'refused',
    'MySQL: every member of this cluster accepts writes (wsrep_on, or group_replication_single_primary_mode = OFF), so guard() would not fence and the work of once() could run twice: connect all instances to the same member, and set { singleWriter: true }, or ?singleWriter=true in a backend URL',
  );
}
