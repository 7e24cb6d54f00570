import { constants } from 'node:os';
import { DiskError, type DiskErrorCode } from '../disk.ts';
import { errorOf } from './error-of.ts';

const CODES: Readonly<Record<string, DiskErrorCode>> = {
  ENOENT: 'not-found',
  ENOTDIR: 'not-found',
  EEXIST: 'exists',
  ENOSPC: 'no-space',
  EDQUOT: 'no-space',
  EFBIG: 'no-space',
  EACCES: 'permission-denied',
  EPERM: 'permission-denied',
  EROFS: 'permission-denied',
  EIO: 'io',
  ENXIO: 'io',
  ENODEV: 'io',
  EBADMSG: 'io',
  ESTALE: 'io',
  ENOLINK: 'io',
  EREMOTEIO: 'io',
  ENOTCONN: 'io',
  ETIMEDOUT: 'io',
  ENOTEMPTY: 'not-empty',
  EBADF: 'closed',
};

/** Node.js has no names for some errors of file systems, a full quota among them, and gives their numbers only. */
const NAMES: ReadonlyMap<number, string> = new Map(
  Object.entries(constants.errno).map(([name, errno]) => [-errno, name] as const),
);

/** The name of the error that a call of the platform failed with; empty when it was none. */
export function errnoOf(cause: unknown): string {
  const { code, errno } = cause as NodeJS.ErrnoException;
  return code !== undefined && code in CODES ? code : (NAMES.get(errno ?? 0) ?? code ?? '');
}

/** What a failed call of the platform means, in the words of the contract. */
export function diskError(doing: string, path: string, cause: unknown): DiskError {
  if (cause instanceof DiskError) return cause;
  const error = errorOf(cause);
  const code = CODES[errnoOf(error)] ?? 'other';
  return new DiskError(code, path, `${doing} ${path}: ${error.message}`, { cause });
}
