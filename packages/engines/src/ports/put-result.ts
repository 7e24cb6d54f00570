import type { RecordStore } from './backend.ts';

export type PutAnswer = Awaited<ReturnType<RecordStore['put']>>;

/** Of an engine that writes a record and its end in one step. `expiry`: as `put` was given it. */
export const putAnswer = (stored: boolean, revision: bigint, expiry: 'kept' | number | undefined): PutAnswer =>
  typeof expiry === 'number' ? { stored, revision, ttlApplied: true } : { stored, revision };
