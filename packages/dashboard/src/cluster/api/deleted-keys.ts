import { prefixEnd } from '@quorate/cluster/client';
import type { Core } from '@quorate/cluster/core';
import { type KeysQuery, keyOf } from './keys-page.ts';

const KEYS_MAX = 100;
/** No index has the deletions, so the node replays its history. The page waits a little longer than this. */
const REPLAY_MS_MAX = 15_000;

/** The response of `/deleted`. */
export interface DeletedKeys {
  /** The last deletion of each key, latest first. Keys are base64url. */
  readonly deletions: readonly { readonly key: string; readonly revision: number }[];
  /** Whether earlier deletions are left out. */
  readonly hasMore: boolean;
  /** The first revision that was searched. Earlier ones have been compacted. */
  readonly fromRevision: number;
  /** The last revision that was searched, if time ran out before the current one. */
  readonly toRevision?: number;
}

/** Finds the deletions of the keys with the prefix `under`, or with `isExact` of that one key. */
export async function deletedKeys(
  core: Pick<Core, 'range' | 'watch' | 'status'>,
  query: KeysQuery & { readonly isExact?: unknown },
): Promise<DeletedKeys> {
  const under = keyOf(query, 'under');
  const keys =
    query.isExact === true
      ? { key: under }
      : { key: under.length === 0 ? Uint8Array.of(0) : under, rangeEnd: prefixEnd(under) };
  // A watch reports a missing permission only as text.
  await core.range({ kind: 'range', ...keys, countOnly: true }, { serializable: true });
  const fromRevision = Math.max(0, core.status.compactRevision) + 1;
  const found = new Map<string, number>();
  let hasMore = false;
  return new Promise((resolve, reject) => {
    const end = (result: Error | Pick<DeletedKeys, 'toRevision'>): void => {
      clearTimeout(timer);
      watch[Symbol.dispose]();
      if (result instanceof Error) return reject(result);
      const deletions = Array.from(found, ([key, revision]) => ({ key, revision })).reverse();
      resolve({ deletions, hasMore, fromRevision, ...result });
    };
    const watch = core.watch({ ...keys, startRevision: fromRevision, withoutPuts: true }, (message) => {
      if (message.kind === 'created') return watch.requestProgress();
      if (message.kind === 'progress') return end({});
      if (message.kind === 'canceled') return end(new Error(message.reason));
      for (const { kv } of message.events) {
        const key = Buffer.from(kv.key).toString('base64url');
        found.delete(key);
        if (found.set(key, kv.modRevision).size <= KEYS_MAX) continue;
        found.delete(found.keys().next().value!);
        hasMore = true;
      }
    });
    const timer = setTimeout(() => end({ toRevision: watch.revision }), REPLAY_MS_MAX);
  });
}
