import type { RecordStore } from './backend.ts';

/**
 * To be called before a record is replaced whose time may be over. Where writers remove such records, the new value would have the end of the old one until its own `expire`, and
 * go with the next write of anybody.
 */
export async function extendExpiry(records: RecordStore, key: string, revision: bigint, forMs: number): Promise<void> {
  if (revision === 0n || records.removeIfOver === undefined) return;
  await records.expire?.(key, forMs).catch((error: unknown) => {
    // Older tables know no ends, so nothing is removed there.
    if (Object(error).code !== 'not-prepared') throw error;
  });
}
