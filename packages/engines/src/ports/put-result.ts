import type { RecordStore } from './backend.ts';

export type PutResult = Awaited<ReturnType<RecordStore['put']>>;

/** Of an engine that writes a record and its end in one step. `expiry`: as `put` was given it. */
export const putResult = (stored: boolean, revision: bigint, expiry: 'kept' | number | undefined): PutResult =>
  typeof expiry === 'number' ? { stored, revision, ttlApplied: true } : { stored, revision };
