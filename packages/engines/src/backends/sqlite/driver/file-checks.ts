/**
 * Checks of the database's files. They only use paths: closing any descriptor of such a file would drop the POSIX
 * locks that SQLite holds on it in this process.
 */
import { statfsSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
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
