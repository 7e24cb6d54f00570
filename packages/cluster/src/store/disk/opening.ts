/** The directory of a process that shares data, with its log and its snapshots, before anything is read of them. */
import type { Env } from '@quorate/env';
import { BytesError } from '@quorate/patterns/base';
import { idOf } from '../../protocol/id-of.ts';
import {
  type DataDirectory,
  hasLostItsLog,
  type LogOwner,
  type LogStore,
  markBegun,
  openDataDirectory,
  openLogStore,
  openSnapshotStore,
  StorageError,
} from '../../storage/index.ts';
import type { Storage } from './durable-content.ts';

export interface StoreDiskOptions {
  /** As of the node. */
  readonly cluster: string;
  /** The first that no other process holds is taken, and made if need be. */
  readonly directories: readonly string[];
  /** The log is cut when it has at least so many bytes, and as many as the last snapshot. Default 16 MiB. */
  readonly logBytes?: number | undefined;
  /** Awaited before a directory is tried, and disposed afterwards. */
  readonly enter?: ((path: string) => Promise<AsyncDisposable | undefined>) | undefined;
  /** Awaited once it has one, before that is read. */
  readonly onTaken?: ((path: string) => Promise<void>) | undefined;
}

export type DiskEnv = Pick<Env, 'disk' | 'log' | 'random' | 'clock' | 'timers' | 'tasks'>;

export interface Opened extends Storage {
  readonly directory: DataDirectory;
}

export const LOG_BYTES: number = 16 * 1024 * 1024;
const ZERO_AHEAD_BYTES = 1024 * 1024;

export async function openStorage(env: DiskEnv, options: StoreDiskOptions): Promise<Opened> {
  const { cluster, logBytes = LOG_BYTES } = options;
  // Any process may go on with the data of any other.
  const owner = { clusterId: idOf('data', cluster), nodeId: 1 };
  const directory = await firstFree(env, owner, options);
  let log: LogStore | undefined;
  try {
    await options.onTaken?.(directory.path);
    const snapshots = await openSnapshotStore(env, directory.snapshotsPath, owner);
    const isGone = await hasLostItsLog(env.disk, directory);
    log = await openLogStore(env, directory.logPath, {
      ...owner,
      loss: isGone ? `${directory.logPath} is gone` : undefined,
      segmentBytes: logBytes / 4,
      zeroAheadBytes: Math.min(logBytes / 4, ZERO_AHEAD_BYTES),
    });
    await markBegun(env.disk, directory);
    return { directory, log, snapshots };
  } catch (error) {
    await log?.close();
    await directory[Symbol.asyncDispose]();
    throw unreadable(directory, error);
  }
}

export async function closeStorage({ log, directory }: Opened): Promise<void> {
  await log.close();
  await directory[Symbol.asyncDispose]();
}

/** Names the directory, where the error is about what stands in it. */
export function unreadable({ path }: DataDirectory, error: unknown): unknown {
  if (!(error instanceof BytesError || error instanceof TypeError)) return error;
  return new StorageError('version', `${path} cannot be read: ${error.message}`, { cause: error });
}

/** The first that no other process holds. */
async function firstFree(env: DiskEnv, owner: LogOwner, options: StoreDiskOptions): Promise<DataDirectory> {
  const { cluster, directories, enter } = options;
  const [path, ...others] = directories;
  const entered = await enter?.(path!);
  try {
    return await openDataDirectory(env, path!, owner, 'reclaim').finally(() => entered?.[Symbol.asyncDispose]());
  } catch (error) {
    if (!(error instanceof StorageError)) throw error;
    if (error.code === 'in-use' && others.length > 0) return firstFree(env, owner, { ...options, directories: others });
    if (error.code !== 'foreign') throw error;
    const message = `${path} holds data of another application than "${cluster}": set its original name (cluster, or the clusterToken of a node), or choose another directory`;
    throw new StorageError('foreign', message, { cause: error });
  }
}
