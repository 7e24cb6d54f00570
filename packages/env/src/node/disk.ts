import { close, constants, fsync, open } from 'node:fs';
import { access, mkdir, readdir, rename, rm, rmdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import { type Disk, DiskError, type File } from '../disk.ts';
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
/** Shares and file systems in user space may not have `fsync` for directories: there a new name is as durable as they make it by themselves. */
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
      const error = diskError('look for', path, cause);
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
    // Windows has no such call; there a rename is durable with the file system's own journal.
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

/** Of a read-only file system a recursive `mkdir` says that there is no such directory; a plain one of the first part that is missing says why. */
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

/** POSIX lets a system say EEXIST of a directory that is not empty. */
function notEmpty(path: string): (cause: unknown) => never {
  return (cause) => {
    if (errnoOf(cause) !== 'EEXIST') throw cause;
    throw new DiskError('not-empty', path, `${path}: there is a directory that is not empty`, { cause });
  };
}

/** What a node stores has the hashes of passwords in it, and what it signs tokens with. */
const OWNER_ALONE = 0o600;

function openDescriptor(path: string, flags: number): Promise<number> {
  const opened = (): Promise<number> =>
    new Promise((done, failed) =>
      open(path, flags, OWNER_ALONE, (cause, fd) => (cause === null ? done(fd) : failed(cause))),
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
