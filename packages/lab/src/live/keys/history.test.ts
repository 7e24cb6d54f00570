import { expect, test } from 'vitest';
import { Refused } from '../calls/calls.ts';
import type { Entry } from './entry.ts';
import { goBack } from './history.ts';

/** Changed in revisions 10, 20, 30, … */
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

test('a key is followed back to its creation, some versions at a time', async () => {
  const first = await goBack(version(13), NONE, readAt);
  expect(first.versions.map(({ value }) => value)).toEqual(['12', '11', '10', '9', '8', '7', '6', '5', '4', '3']);
  expect(first.end).toBeUndefined();
  const rest = await goBack(version(13), first, readAt);
  expect([rest.versions.length, rest.end]).toEqual([12, 'Created in revision 10.']);
});

test('or as far as history was kept', async () => {
  const compacted = async (key: string, revision: number): Promise<Entry> => {
    if (revision < 40) throw new Refused(400, 'compacted');
    return readAt(key, revision);
  };
  const { versions, end } = await goBack(version(6), NONE, compacted);
  expect([versions.map(({ value }) => value), end]).toEqual([['5', '4'], 'What was before has been compacted.']);
});

test('a node that cannot answer now is not taken for history that is gone', async () => {
  const away = (): Promise<Entry> => Promise.reject(new Refused(502, 'it answers 502'));
  await expect(goBack(version(6), NONE, away)).rejects.toThrow('it answers 502');
});
