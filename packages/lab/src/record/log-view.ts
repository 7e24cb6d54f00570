/** Reconstructs a node's log at a given time. */
import type { WrittenEntries } from '@quorate/scenarios/core';
import { upTo } from './recording.ts';

export type LogEntry = WrittenEntries['entries'][number];

/** Returns the entries with indexes `from` to `to` at `atMs`. Each write truncates the log at its first entry. */
export function entriesAt(
  writes: readonly WrittenEntries[] | undefined,
  atMs: number,
  from: number,
  to: number,
): ReadonlyMap<number, LogEntry> {
  const found = new Map<number, LogEntry>();
  if (writes === undefined) return found;
  let below = to + 1;
  for (let i = upTo(writes, atMs) - 1; i >= 0 && below > from; i--) {
    const { entries } = writes[i]!;
    for (const entry of entries) if (entry.index >= from && entry.index < below) found.set(entry.index, entry);
    below = Math.min(below, entries[0]!.index);
  }
  return found;
}
