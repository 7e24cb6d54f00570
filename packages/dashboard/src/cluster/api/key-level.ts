/**
 * Lists one level of the key space, treating `/` as a folder separator. Each row costs a few tree lookups, however many
 * keys its folder holds.
 */
import { prefixEnd } from '@quorate/cluster/client';
import type { Core, KeyValue, RangeRequest, RangeResponse } from '@quorate/cluster/core';

export interface KeyLevelRequest {
  /** The key prefix: a folder's name with its trailing `/`, or any other bytes. */
  readonly under: Uint8Array;
  /** The first key to consider: the `next` of the previous page. */
  readonly from?: Uint8Array | undefined;
  readonly rowsMax: number;
  /** The revision to read, or 0 for the latest. */
  readonly revision: number;
}

export type KeyRow =
  | ({ readonly kind: 'key' } & Omit<KeyValue, 'value'>)
  /** `count` includes the keys in subfolders. */
  | { readonly kind: 'folder'; readonly prefix: Uint8Array; readonly count: number };

export interface KeyLevel {
  readonly revision: number;
  /** The total number of keys with the prefix. */
  readonly count: number;
  readonly rows: readonly KeyRow[];
  /** The start of the next page, or undefined on the last page. */
  readonly next: Uint8Array | undefined;
}

const SLASH = 0x2f;
/** Keys per read. It is small, because keys inside a folder are discarded. */
const READ_MAX = 32;
/** A zero byte, which as the start of a range means the first key. */
const OPEN: Uint8Array = Uint8Array.of(0);

type Read = (request: Omit<RangeRequest, 'kind'>) => Promise<RangeResponse>;

export async function readKeyLevel(core: Pick<Core, 'range'>, request: KeyLevelRequest): Promise<KeyLevel> {
  const { under, rowsMax, revision } = request;
  const read: Read = (range) => core.range({ kind: 'range', revision, ...range }, { serializable: true });
  const rangeEnd = prefixEnd(under);
  const all = await read({ key: startOf(under), rangeEnd, countOnly: true });
  const rows: (KeyRow | Promise<KeyRow>)[] = [];
  const folderRow = async (prefix: Uint8Array): Promise<KeyRow> => {
    const { count } = await read({ key: prefix, rangeEnd: prefixEnd(prefix), countOnly: true });
    return { kind: 'folder', prefix, count };
  };
  const first = startOf(under);
  let from: Uint8Array | undefined =
    request.from === undefined || Buffer.compare(request.from, first) < 0 ? first : request.from;
  while (from !== undefined && rows.length < rowsMax) {
    const limit = Math.min(READ_MAX, rowsMax - rows.length);
    const { kvs, more } = await read({ key: from, rangeEnd, limit, keysOnly: true });
    let next: Uint8Array | undefined;
    let folder: Uint8Array | undefined;
    for (const kv of kvs) {
      if (folder !== undefined && beginsWith(kv.key, folder)) continue;
      // Copy the key, because the response's buffers are valid only until the next `await`.
      const key = new Uint8Array(kv.key);
      const slash = key.indexOf(SLASH, under.length);
      if (slash < 0) {
        const { createRevision, modRevision, version, lease } = kv;
        rows.push({ kind: 'key', key, createRevision, modRevision, version, lease });
        folder = undefined;
        next = after(key);
      } else {
        folder = key.slice(0, slash + 1);
        const row = folderRow(folder);
        // Avoid an unhandled rejection. The error surfaces when all rows are awaited.
        row.catch(() => {});
        rows.push(row);
        next = prefixEnd(folder);
      }
    }
    from = more ? next : undefined;
  }
  // Check that keys remain, because the last folder may have contained all the rest.
  const isRest = from !== undefined && (await read({ key: from, rangeEnd, countOnly: true })).count > 0;
  return { revision: all.revision, count: all.count, rows: await Promise.all(rows), next: isRest ? from : undefined };
}

const beginsWith = (key: Uint8Array, prefix: Uint8Array): boolean =>
  key.length >= prefix.length && prefix.every((byte, at) => key[at] === byte);

const startOf = (prefix: Uint8Array): Uint8Array => (prefix.length === 0 ? OPEN : prefix);

/** Returns the smallest key greater than `key`. */
function after(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}
