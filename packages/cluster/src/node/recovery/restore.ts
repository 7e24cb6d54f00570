import { DiskError, type Env } from '@quorate/env';
import { foundingSnapshot } from '../../core/machine/index.ts';
import { beginLog, FOUNDING_INDEX, writeFoundingSnapshot } from '../../raft/persistence/offline.ts';
import { GroupId, type LogOwner, openDataDirectory, openSnapshotStore } from '../../storage/index.ts';
import { type CoreNodeConfig, checkFounding, NodeConfigError } from '../config.ts';
import { founder } from '../membership/identity.ts';
import { writeOrigin } from './origin.ts';

/** Options for creating a founding member's data directory from a backup. */
export interface RestoreConfig extends Pick<CoreNodeConfig, 'name' | 'dataDirectory' | 'clusterToken'> {
  /** All founding members, as name to `host:port`. Use the same value on each of them, and to start them afterwards. */
  readonly initialCluster: Readonly<Record<string, string>>;
  /** Identifies the backup, for example by its digest. The cluster id is derived from it. */
  readonly origin: string;
}

/** The ids of a restored member and its new cluster. */
export interface Restored {
  readonly clusterId: number;
  readonly nodeId: number;
}

const CORE_GROUP: GroupId = GroupId.of(0);

/**
 * Creates the data directory of a founding member of a new cluster from a backup.
 *
 * Restore the same backup on every founding member. The cluster id depends on the members, the token and the backup, so
 * members that were restored differently refuse each other. Use a new token to restore the same backup as a separate
 * cluster. New revisions are higher than all that an earlier cluster has issued.
 *
 * Rejects with `NodeConfigError` or `CoreError` `corrupt` before anything is written. After a `StorageError` or
 * `DiskError`, remove the directory; no node will start with it.
 */
export async function restoreDataDirectory(
  env: Env,
  config: RestoreConfig,
  chunks: AsyncIterable<Uint8Array>,
): Promise<Restored> {
  checkFounding(config);
  await expectEmpty(env, config.dataDirectory);
  return foundWith(env, config, await foundingSnapshot(chunks, FOUNDING_INDEX));
}

/** Writes a founding member's directory. `founding` is a snapshot at `FOUNDING_INDEX`. */
export async function foundWith(
  env: Env,
  config: RestoreConfig,
  founding: AsyncIterable<Uint8Array>,
  writeOtherStores?: (owner: LogOwner) => Promise<void>,
): Promise<Restored> {
  const { clusterId, nodeId, initial } = founder(config, config.origin);
  const owner = { clusterId, nodeId };
  await using directory = await openDataDirectory(env, config.dataDirectory, owner);
  const snapshots = await openSnapshotStore(env, directory.snapshotsPath, owner);
  const mark = await writeFoundingSnapshot(snapshots, CORE_GROUP, initial.voters, founding);
  await beginLog(env, directory.logPath, owner, new Map([[CORE_GROUP, mark]]));
  await writeOtherStores?.(owner);
  // Written last. Without it the cluster id does not match, so an incomplete directory is refused.
  await writeOrigin(env.disk, directory.path, config.origin);
  return owner;
}

export async function expectEmpty({ disk }: Pick<Env, 'disk'>, path: string): Promise<void> {
  let names: readonly string[] = [];
  try {
    names = await disk.list(path);
  } catch (error) {
    if (!(error instanceof DiskError) || error.code !== 'not-found') throw error;
  }
  if (names.length === 0) return;
  const found = names.slice(0, 3).join(', ');
  throw new NodeConfigError(
    'dataDirectory',
    `${path} is not empty (${found}): restore into a directory that is empty or does not exist`,
  );
}
