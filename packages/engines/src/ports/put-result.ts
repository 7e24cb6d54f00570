import type { RecordStore } from './backend.ts';

export type PutResult = Awaited<ReturnType<RecordStore['put']>>;

/**
 * The result of `put` on a backend that sets a record's expiry atomically with the write. `expiry` is the argument of
 * `put`.
 */
export const putResult = (stored: boolean, revision: bigint, expiry: 'kept' | number | undefined): PutResult =>
  typeof expiry === 'number' ? { stored, revision, ttlApplied: true } : { stored, revision };
