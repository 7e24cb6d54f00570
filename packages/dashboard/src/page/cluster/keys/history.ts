/** Earlier versions of a key, newest first. */
import { ResponseError } from '../calls/calls.ts';
import type { Key } from '../calls/key.ts';
import { type Entry, readEntry } from './entry.ts';

export interface History {
  readonly versions: readonly Entry[];
  /** Why the history ends here. Undefined if there may be older versions. */
  readonly end: string | undefined;
}

const STEP = 10;

type Read = (key: Key, revision: number) => Promise<Entry | undefined>;

/** Loads up to ten older versions, each by reading the key at the revision just before the oldest known one. */
export async function loadOlderVersions(now: Entry, { versions }: History, readAt: Read = readEntry): Promise<History> {
  const found = [...versions];
  for (let left = STEP; left > 0; left--) {
    const last = found.at(-1) ?? now;
    if (last.version <= 1) return { versions: found, end: `Created at revision ${last.createRevision}.` };
    try {
      const earlier = await readAt(now.key, last.modRevision - 1);
      if (earlier === undefined) return { versions: found, end: undefined };
      found.push(earlier);
    } catch (error) {
      if (!(error instanceof ResponseError && error.message.includes('compacted'))) throw error;
      return { versions: found, end: 'Older versions have been compacted.' };
    }
  }
  return { versions: found, end: undefined };
}
