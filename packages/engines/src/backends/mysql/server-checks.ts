/** Checks of the server's configuration, which `prepare()` runs. */
import { invalid } from '../../runtime/errors/engine-error.ts';
import type { Warnings } from '../../runtime/warnings.ts';
import { warnOfLostWrites } from '../sql/durability-warning.ts';
import type { Query } from './client.ts';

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

const CLUSTER_MODE = `show variables where variable_name in ('wsrep_on', 'group_replication_single_primary_mode')`;
const MULTI_PRIMARY = ['wsrep_on,ON', 'group_replication_single_primary_mode,OFF'];

/**
 * The members of a multi-primary cluster do not see each other's row locks. This is only a warning, because most such
 * clusters are used through a single member, which the client cannot detect.
 */
export async function warnIfMultiPrimary(query: Query, warnings: Warnings): Promise<void> {
  // A proxy may not support this statement.
  const { rows } = await query(CLUSTER_MODE).catch(() => ({ rows: [] }));
  if (!rows.some((row) => MULTI_PRIMARY.includes(Object.values(row).join()))) return;
  warnings.emit(
    'QUORATE_SEVERAL_WRITERS',
    'MySQL: every member of this cluster accepts writes: connect all instances to the same member, or guard() will not fence and the work of once() may start twice',
  );
}
