/** One level of the keys, as a tree whose folders end with `/`. Each row costs a few steps down the key tree, however many keys are below it. */
import { prefixEnd } from '@quorate/cluster/client';
import type { Core, KeyValue, RangeRequest, RangeResponse } from '@quorate/cluster/core';

export interface KeyLevelRequest {
  /** What the keys begin with: a folder's name with its `/`, or any other bytes. */
  readonly under: Uint8Array;
  /** The first key that is looked at: `next` of the page before. */
  readonly from?: Uint8Array | undefined;
  readonly rowsMax: number;
  /** 0 for the present. */
  readonly revision: number;
}

export type KeyRow =
  | ({ readonly kind: 'key' } & Omit<KeyValue, 'value'>)
  /** `count`: of all keys below. */
  | { readonly kind: 'folder'; readonly prefix: Uint8Array; readonly count: number };

export interface KeyLevel {
  readonly revision: number;
  /** Of all keys that begin so. */
  readonly count: number;
  readonly rows: readonly KeyRow[];
  /** Where the next page begins; undefined at the end. */
  readonly next: Uint8Array | undefined;
}

const SLASH = 0x2f;
/** Keys that are read at once: what lies in a folder is skipped. */
const READ_MAX = 32;
/** From the first key, or to the last one. */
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
      // What was read is good for this turn only.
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
        // Should it fail, that is said when all are awaited, and not before.
        row.catch(() => {});
        rows.push(row);
        next = prefixEnd(folder);
      }
    }
    from = more ? next : undefined;
  }
  // A folder may be the last of its level.
  const isRest = from !== undefined && (await read({ key: from, rangeEnd, countOnly: true })).count > 0;
  return { revision: all.revision, count: all.count, rows: await Promise.all(rows), next: isRest ? from : undefined };
}

const beginsWith = (key: Uint8Array, prefix: Uint8Array): boolean =>
  key.length >= prefix.length && prefix.every((byte, at) => key[at] === byte);

const startOf = (prefix: Uint8Array): Uint8Array => (prefix.length === 0 ? OPEN : prefix);

/** The next key that there can be. */
function after(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}
