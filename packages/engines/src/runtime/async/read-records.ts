import type { RecordStore, StoredRecord } from '../../ports/record-store.ts';
import { readEach } from './read-each.ts';

/** By default, etcd accepts 128 operations in one request. */
const PER_REQUEST = 100;

/** Reads many records, in few requests if the store can. Returns those that exist, in the order of `keys`. */
export async function readRecords(
  records: Pick<RecordStore, 'get' | 'getEach'>,
  keys: readonly string[],
): Promise<Map<string, StoredRecord>> {
  const found = new Map<string, StoredRecord>();
  for (let at = 0; at < keys.length; at += PER_REQUEST) {
    const some = keys.slice(at, at + PER_REQUEST);
    const stored = await (records.getEach?.(some) ?? readSeparately(records, some));
    for (const [index, record] of stored.entries()) if (record !== undefined) found.set(some[index]!, record);
  }
  return found;
}

/** Reads all records whose keys start with `prefix`, in the order of their keys. */
export async function recordsUnder(records: RecordStore, prefix: string): Promise<Map<string, StoredRecord>> {
  const keys = (await records.list(prefix)).map(({ key }) => key);
  return readRecords(records, keys);
}

async function readSeparately(
  records: Pick<RecordStore, 'get'>,
  keys: readonly string[],
): Promise<(StoredRecord | undefined)[]> {
  // `readEach` leaves out undefined results.
  return (await readEach(keys, async (key) => [await records.get(key)])).flat();
}
