import { constants } from 'node:os';
import { DiskError, type DiskErrorCode } from '../../disk.ts';
import { errorOf } from '../error-of.ts';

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

/** Error names by errno. Node.js reports some file system errors, such as an exceeded quota, only by number. */
const NAMES: ReadonlyMap<number, string> = new Map(
  Object.entries(constants.errno).map(([name, errno]) => [-errno, name] as const),
);

/** Returns the errno name of a failed system call, or an empty string for any other error. */
export function errnoOf(cause: unknown): string {
  const { code, errno } = cause as NodeJS.ErrnoException;
  return code !== undefined && code in CODES ? code : (NAMES.get(errno ?? 0) ?? code ?? '');
}

/** Converts the error of a failed system call to a `DiskError`. */
export function diskError(doing: string, path: string, cause: unknown): DiskError {
  if (cause instanceof DiskError) return cause;
  const error = errorOf(cause);
  const code = CODES[errnoOf(error)] ?? 'other';
  return new DiskError(code, path, `${doing} ${path}: ${error.message}`, { cause });
}
