import { expect, test } from 'vitest';
import { ResponseError } from '../calls/calls.ts';
import type { Entry } from './entry.ts';
import { loadOlderVersions } from './history.ts';

/** A version of a key that was written at revisions 10, 20, 30 and so on. */
const version = (number: number): Entry => ({
  key: 'a',
  value: `${number}`,
  createRevision: 10,
  modRevision: number * 10,
  version: number,
  lease: 0,
});
const readAt = async (_key: string, revision: number): Promise<Entry> => version(Math.floor(revision / 10));
const NONE = { versions: [], end: undefined };

test('history is loaded in batches, back to the creation of the key', async () => {
  const first = await loadOlderVersions(version(13), NONE, readAt);
  expect(first.versions.map(({ value }) => value)).toEqual(['12', '11', '10', '9', '8', '7', '6', '5', '4', '3']);
  expect(first.end).toBeUndefined();
  const rest = await loadOlderVersions(version(13), first, readAt);
  expect([rest.versions.length, rest.end]).toEqual([12, 'Created at revision 10.']);
});

test('history ends at the last compaction', async () => {
  const compacted = async (key: string, revision: number): Promise<Entry> => {
    if (revision < 40) throw new ResponseError(400, 'compacted');
    return readAt(key, revision);
  };
  const { versions, end } = await loadOlderVersions(version(6), NONE, compacted);
  expect([versions.map(({ value }) => value), end]).toEqual([['5', '4'], 'Older versions have been compacted.']);
});

test('an unavailable node is not mistaken for compacted history', async () => {
  const away = (): Promise<Entry> => Promise.reject(new ResponseError(502, 'HTTP status 502'));
  await expect(loadOlderVersions(version(6), NONE, away)).rejects.toThrow('HTTP status 502');
});
