/** Opens a store's data directory with its log and snapshots, without reading their contents. */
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
  /** The same as the node's `cluster`. */
  readonly cluster: string;
  /** Candidate directories. The first that no other process has locked is used, and created if necessary. */
  readonly directories: readonly string[];
  /** A snapshot is taken when the log is at least this large, and as large as the last snapshot. Default 16 MiB. */
  readonly logBytes?: number | undefined;
  /** Called before each directory is tried. Its result is disposed afterwards. */
  readonly enter?: ((path: string) => Promise<AsyncDisposable | undefined>) | undefined;
  /** Called once a directory has been locked, before it is read. */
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
  // The node id is fixed, because any process may continue with the data of any other.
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

/** Wraps a decoding error in a `StorageError` that names the directory. Returns other errors unchanged. */
export function unreadable({ path }: DataDirectory, error: unknown): unknown {
  if (!(error instanceof BytesError || error instanceof TypeError)) return error;
  return new StorageError('version', `${path} cannot be read: ${error.message}`, { cause: error });
}

/** Opens the first directory that no other process has locked. */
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
