/**
 * Checks of the database's files. They only use paths: closing any descriptor of such a file would drop the POSIX
 * locks that SQLite holds on it in this process.
 */
import { statfsSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Clock } from '@quorate/env';
import { EngineError } from '../../../runtime/errors/engine-error.ts';

/** The `f_type` of Linux filesystems that several machines share. WAL mode needs memory that all processes share. */
const NETWORK_FILESYSTEMS: ReadonlyMap<number, string> = new Map([
  [0x6969, 'NFS'],
  [0x517b, 'SMB'],
  [0xfe534d42, 'SMB'],
  [0xff534d42, 'CIFS'],
  [0x00c36400, 'CephFS'],
  [0x5346414f, 'AFS'],
  [0x6b414653, 'AFS'],
  [0x0bd00bd0, 'Lustre'],
  [0x01161970, 'GFS2'],
  [0x7461636f, 'OCFS2'],
  [0x47504653, 'GPFS'],
]);

function filesystemTypeOf(directory: string): number | undefined {
  try {
    return process.platform === 'linux' ? statfsSync(directory).type >>> 0 : undefined;
  } catch {
    // Opening the file reports the problem.
    return undefined;
  }
}

export function checkFilesystem(path: string, type: number | undefined = filesystemTypeOf(dirname(path))): void {
  const name = /^\\\\(?![?.]\\[a-z]:)/i.test(path) ? 'a Windows share' : NETWORK_FILESYSTEMS.get(type ?? 0);
  if (name === undefined) return;
  const message = `${path} is on a network filesystem (${name}), where SQLite's locks and log are unsafe: use a local disk, or a database server. If only this machine mounts it, set skipChecks: ['filesystem']`;
  throw new EngineError('unsupported', message);
}

/**
 * Notices that an open file was deleted or replaced. SQLite would go on writing to it, and nobody else would see that.
 */
export class OpenFile {
  readonly #path: string;
  readonly #inode: number | undefined;

  constructor(path: string) {
    this.#path = path;
    this.#inode = statSync(path, { throwIfNoEntry: false })?.ino;
  }

  /** Throws `refused` unless the path still leads to the same file. Returns its size in bytes. */
  check(): number {
    const stats = statSync(this.#path, { throwIfNoEntry: false });
    if (stats !== undefined && stats.ino === this.#inode) return stats.size;
    const message = `SQLite: ${this.#path} was deleted or replaced while it was open: stop every process that uses the database, then start them again`;
    throw new EngineError('refused', message);
  }
}

/** This is longer than a tick of the clock from which a filesystem takes timestamps with fractions of a second. */
const SETTLE_MS = 50;
const SIZE_MAX_AGE_MS = 1000;

/**
 * An {@link OpenFile} for the write-ahead log. Since Linux 6.13, a `stat` of a file makes its next write store a new
 * timestamp, which the next `fsync` has to wait for. Deleting or replacing the log changes its directory, so the log
 * itself is rarely checked while that is unchanged.
 */
export class OpenLog {
  readonly #file: OpenFile;
  readonly #directory: string;
  readonly #clock: Pick<Clock, 'monotonic'>;
  #stamp: string | undefined;
  #stampSeenAt = 0;
  #checkedAt = Number.NEGATIVE_INFINITY;
  #sizeBytes = 0;

  /** @param clock It must follow real time. */
  constructor(path: string, clock: Pick<Clock, 'monotonic'>) {
    this.#file = new OpenFile(path);
    this.#directory = dirname(path);
    this.#clock = clock;
  }

  /** Like {@link OpenFile.check}, but the size may be a second old. */
  check(): number {
    const stamp = stampOf(this.#directory);
    const now = this.#clock.monotonic();
    if (stamp === undefined || stamp !== this.#stamp) this.#stampSeenAt = now;
    this.#stamp = stamp;
    // Two changes within one tick leave the same stamp, so it only stands for a check that was made after that tick.
    const isUnchanged = this.#checkedAt - this.#stampSeenAt >= SETTLE_MS;
    if (isUnchanged && now - this.#checkedAt < SIZE_MAX_AGE_MS) return this.#sizeBytes;
    this.#sizeBytes = this.#file.check();
    this.#checkedAt = now;
    return this.#sizeBytes;
  }
}

/** Identifies the latest change of a directory. Undefined if it is missing, or if its time is in whole seconds. */
function stampOf(directory: string): string | undefined {
  const stats = statSync(directory, { throwIfNoEntry: false });
  return stats === undefined || stats.ctimeMs % 1000 === 0 ? undefined : `${stats.ino} ${stats.ctimeMs}`;
}
