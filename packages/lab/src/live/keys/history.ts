/** Earlier versions of a key, the latest first. */
import { Refused } from '../calls/calls.ts';
import type { Key } from '../calls/key.ts';
import { type Entry, readEntry } from './entry.ts';

export interface History {
  readonly versions: readonly Entry[];
  /** Why there is nothing before; undefined while there is more. */
  readonly end: string | undefined;
}

const STEP = 10;

type Read = (key: Key, revision: number) => Promise<Entry | undefined>;

/** Some more than are known. Each is the key as it was just before the next one. */
export async function goBack(now: Entry, { versions }: History, readAt: Read = readEntry): Promise<History> {
  const found = [...versions];
  for (let left = STEP; left > 0; left--) {
    const last = found.at(-1) ?? now;
    if (last.version <= 1) return { versions: found, end: `Created in revision ${last.createRevision}.` };
    try {
      const earlier = await readAt(now.key, last.modRevision - 1);
      if (earlier === undefined) return { versions: found, end: undefined };
      found.push(earlier);
    } catch (error) {
      if (!(error instanceof Refused && error.message.includes('compacted'))) throw error;
      return { versions: found, end: 'What was before has been compacted.' };
    }
  }
  return { versions: found, end: undefined };
}
