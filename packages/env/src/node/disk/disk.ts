import { close, constants, fsync, open } from 'node:fs';
import { access, mkdir, readdir, rename, rm, rmdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import { type Disk, DiskError, type File } from '../../disk.ts';
import { withDescriptor } from './descriptor-shortage.ts';
import { diskError, errnoOf } from './disk-errors.ts';
import { type FileHost, NodeFile } from './file.ts';
import { acquireLockFile } from './lock-file.ts';

const FLAGS: Readonly<Record<'read' | 'write' | 'create', number>> = {
  read: constants.O_RDONLY,
  write: constants.O_RDWR,
  create: constants.O_RDWR | constants.O_CREAT | constants.O_EXCL,
};

const DIRECTORY = constants.O_RDONLY | (constants.O_DIRECTORY ?? 0);
/**
 * Errors from network shares and FUSE file systems that cannot `fsync` a directory. They are ignored, so the durability
 * of new names there depends on the file system.
 */
const NO_DIRECTORY_SYNC: ReadonlySet<string> = new Set(['EINVAL', 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS', 'EBADF']);

export class NodeDisk implements Disk {
  readonly #host: FileHost;

  constructor(host: FileHost) {
    this.#host = host;
  }

  async makeDirectory(path: string): Promise<void> {
    // Like the files in it, a new directory is private to its owner. An existing one keeps its mode.
    const options = { recursive: true, mode: 0o700 };
    await attempt('create directory', path, () => mkdir(path, options).catch(realReason(path)));
  }

  async list(path: string): Promise<readonly string[]> {
    const names = await attempt('list', path, () => withDescriptor(() => readdir(path)));
    return names.sort();
  }

  async exists(path: string): Promise<boolean> {
    try {
      await access(path);
      return true;
    } catch (cause) {
      const error = diskError('check existence of', path, cause);
      if (error.code === 'not-found') return false;
      throw error;
    }
  }

  async open(path: string, mode: 'read' | 'write' | 'create'): Promise<File> {
    const fd = await openDescriptor(path, FLAGS[mode]);
    return new NodeFile(path, fd, mode !== 'read', this.#host);
  }

  async rename(from: string, to: string): Promise<void> {
    await attempt('rename', from, () => rename(from, to).catch(notEmpty(from)));
  }

  async remove(path: string): Promise<void> {
    await attempt('remove', path, () =>
      rm(path).catch((cause: NodeJS.ErrnoException) => {
        if (cause.code !== 'ERR_FS_EISDIR') throw cause;
        return rmdir(path).catch(notEmpty(path));
      }),
    );
  }

  async syncDirectory(path: string): Promise<void> {
    // Windows cannot sync a directory. There, the file system's journal makes a rename durable.
    if (process.platform === 'win32') return;
    const fd = await openDescriptor(path, DIRECTORY);
    try {
      await new Promise<void>((done, failed) =>
        fsync(fd, (cause) =>
          cause === null || NO_DIRECTORY_SYNC.has(errnoOf(cause))
            ? done()
            : failed(diskError('sync directory', path, cause)),
        ),
      );
    } finally {
      await new Promise<void>((done) => close(fd, () => done()));
    }
  }

  lock(path: string): Promise<AsyncDisposable> {
    return acquireLockFile(path);
  }
}

/**
 * Improves the error of a recursive `mkdir` on a read-only file system, which reports ENOENT. A plain `mkdir` of the
 * first missing component reports the real cause.
 */
function realReason(path: string): (cause: unknown) => Promise<void> {
  return async (cause) => {
    if (errnoOf(cause) !== 'ENOENT') throw cause;
    let missing = path;
    while (dirname(missing) !== missing && (await isMissing(dirname(missing)))) missing = dirname(missing);
    throw await mkdir(missing).then(
      () => cause,
      (reason: unknown) => (errnoOf(reason) === 'EROFS' ? reason : cause),
    );
  };
}

const isMissing = (path: string): Promise<boolean> =>
  access(path).then(
    () => false,
    (error) => errnoOf(error) === 'ENOENT',
  );

/** Maps EEXIST to `not-empty`. POSIX allows either error for a non-empty directory. */
function notEmpty(path: string): (cause: unknown) => never {
  return (cause) => {
    if (errnoOf(cause) !== 'EEXIST') throw cause;
    throw new DiskError('not-empty', path, `${path}: directory is not empty`, { cause });
  };
}

/** Files are private to their owner, because a node's data includes password hashes and token signing keys. */
const OWNER_ONLY = 0o600;

function openDescriptor(path: string, flags: number): Promise<number> {
  const opened = (): Promise<number> =>
    new Promise((done, failed) =>
      open(path, flags, OWNER_ONLY, (cause, fd) => (cause === null ? done(fd) : failed(cause))),
    );
  return attempt('open', path, () => withDescriptor(opened));
}

async function attempt<T>(doing: string, path: string, call: () => Promise<T>): Promise<T> {
  try {
    return await call();
  } catch (cause) {
    throw diskError(doing, path, cause);
  }
}
