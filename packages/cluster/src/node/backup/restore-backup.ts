import type { Env } from '@quorate/env';
import { foundingSnapshot } from '../../core/machine/index.ts';
import { restoreStores } from '../../leaderless/backup.ts';
import { FOUNDING_INDEX } from '../../raft/persistence/offline.ts';
import { foundedRecord } from '../../ranges/founding-record.ts';
import { foundingOf, foundRanges, type RangesPlan } from '../../ranges/offline/found-ranges.ts';
import { type RangesConfig, settingsOf } from '../../ranges/settings.ts';
import { CRDT_DIRECTORY, checkFounding } from '../config.ts';
import { founder } from '../membership/identity.ts';
import { expectEmpty, foundWith, type RestoreConfig, type Restored } from '../recovery/restore.ts';
import { BackupReader, type BackupSummary } from './backup-format.ts';

/** Options of {@link restoreBackup}. */
export interface RestoreBackupConfig extends RestoreConfig {
  /** The options of the new cluster's transactional key-value store. Use the same on every member. */
  readonly ranges?: Pick<RangesConfig, 'replicas' | 'clockBound'> | undefined;
}

/**
 * Creates the data directory of a founding member of a new cluster, with all stores of a backup from
 * `client.cluster.backup()`. The CRDT stores are written to its subdirectory `shared`, under the name `clusterToken`.
 *
 * Restore the same backup on every founding member. Members that were restored differently refuse each other. After a
 * failure, remove the directory; no node will start with it.
 */
export async function restoreBackup(
  env: Env,
  given: RestoreBackupConfig,
  chunks: AsyncIterable<Uint8Array>,
): Promise<Restored & { readonly backup: BackupSummary }> {
  const { dataDirectory, clusterToken = 'quorate', ranges = {} } = given;
  checkFounding(given);
  await expectEmpty(env, dataDirectory);
  await using reader = new BackupReader(chunks);
  const { hasKv, hasCrdt, pinned, takenAtMs } = await reader.header();
  const { replicas } = settingsOf(ranges);
  const timestamps = ranges.clockBound === undefined ? 'oracle' : 'commit-wait';
  // Members with different options would write different directories of ranges, so they must not form one cluster.
  const config = { ...given, origin: hasKv ? `${given.origin} ${replicas} ${timestamps}` : given.origin };
  const members = founder(config, config.origin).initial.voters;
  const plan: RangesPlan = { members, replicas, timestamps, pinned, boundMs: takenAtMs };
  const founding = await foundingSnapshot(
    reader.core(),
    FOUNDING_INDEX,
    hasKv ? [foundedRecord(foundingOf(plan))] : [],
  );
  let backup!: BackupSummary;
  const restored = await foundWith(env, config, founding, async (owner) => {
    if (hasKv) await foundRanges(env, `${dataDirectory}/ranges`, owner, plan, reader.kv());
    if (hasCrdt)
      await restoreStores(env, { cluster: clusterToken, path: `${dataDirectory}/${CRDT_DIRECTORY}` }, reader.crdt());
    backup = await reader.end();
  });
  return { ...restored, backup };
}
