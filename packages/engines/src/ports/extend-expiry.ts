import type { RecordStore } from './backend.ts';

/**
 * Call this before replacing a record that may have expired. Where writers delete expired records, the new value would
 * keep the old expiry until its own `expire` call, and any writer could delete it meanwhile.
 */
export async function extendExpiry(records: RecordStore, key: string, revision: bigint, forMs: number): Promise<void> {
  if (revision === 0n || records.removeIfOver === undefined) return;
  await records.expire?.(key, forMs).catch((error: unknown) => {
    // An old schema has no expiry table, so nothing is deleted there.
    if (Object(error).code !== 'not-prepared') throw error;
  });
}
