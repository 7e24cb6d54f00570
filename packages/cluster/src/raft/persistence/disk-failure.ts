import { DiskError } from '@quorate/env';

const CAUSES_MAX = 8;

/**
 * Whether the error is an I/O failure, as opposed to a full disk.
 *
 * After an I/O failure it is unknown what was written, even if a later sync succeeds (Rebello et al., ATC 2020), so the
 * node must stop. A full disk during a snapshot is harmless, because the log still has the entries.
 */
export function isDiskFailure(error: unknown): boolean {
  let cause = error;
  for (let depth = 0; depth < CAUSES_MAX && cause instanceof Error; depth++) {
    if (cause instanceof DiskError) return cause.code === 'io';
    cause = cause.cause;
  }
  return false;
}
