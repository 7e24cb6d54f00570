/** How long the record of a key is kept. */
import type { Backend, Fence, RecordStore, StoredRecord } from '../../ports/backend.ts';
import { isTransient } from '../../runtime/errors/classify.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { checkAbove } from '../../runtime/validation/arguments.ts';

export interface Retention {
  readonly keepMs: number;
  /**
   * Set if the application did not ask for an expiry. A backend that refuses to set one then does not fail the request,
   * and an expired record may be used until the backend removes it.
   */
  readonly onRefused?: (error: unknown) => void;
}

/** Validates a `keepMs` option. Returns undefined if the record is permanent. */
export function retentionFor<Tx>({ name, records }: Backend<Tx>, keepMs: number | undefined): Retention | undefined {
  if (keepMs === undefined || keepMs === Number.POSITIVE_INFINITY) return undefined;
  checkAbove('keepMs', keepMs, 0);
  if (records.expire === undefined)
    throw new EngineError('unsupported', `${name} does not support expiry of stored results: remove keepMs`);
  return { keepMs };
}

export async function scheduleExpiry(records: RecordStore, name: string, retention: Retention): Promise<void> {
  try {
    await records.expire!(name, retention.keepMs);
  } catch (error) {
    if (retention.onRefused === undefined || isTransient(error)) throw error;
    retention.onRefused(error);
  }
}

/**
 * Reads a record, unless it has expired and the backend has not removed it yet. That check takes further requests, so
 * it is made only for callers that set `keepMs`.
 */
export async function getUnexpired(
  records: RecordStore,
  name: string,
  retention: Retention | undefined,
  check: 'removeIfOver' | 'isOver' = 'removeIfOver',
  after?: Fence,
): Promise<StoredRecord | undefined> {
  const stored = await records.get(name, after);
  const isExact = retention !== undefined && retention.onRefused === undefined;
  if (stored === undefined || !isExact || records[check] === undefined) return stored;
  // Read again, because the check also returns false if another caller has just removed the record.
  return (await records[check](name)) ? undefined : records.get(name);
}
