import { warnOfForgetting } from '../sql/durability-warning.ts';

/** Columns. After a crash the binary log, where there is one, says what was committed; and MariaDB does not wait for that by default. */
export const DURABILITY = '@@innodb_flush_log_at_trx_commit as flushes, if(@@log_bin, @@sync_binlog, 1) as syncs';

export function warnIfForgetful({ flushes = 1, syncs = 1 }: Readonly<Record<string, unknown>> = {}): void {
  const settings = [
    ...([0, 2].includes(Number(flushes)) ? [`innodb_flush_log_at_trx_commit = ${flushes}`] : []),
    ...(Number(syncs) === 1 ? [] : [`sync_binlog = ${syncs}`]),
  ];
  if (settings.length > 0) warnOfForgetting('MySQL', settings.join(' and '));
}
