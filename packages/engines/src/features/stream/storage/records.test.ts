import { expect, test } from 'vitest';
import { STREAM_HEADER, type StreamState } from '../../../ports/stream-store.ts';
import { Snapshot } from './records.ts';

const DAY = 86_400_000;

test.each([
  ['orders', undefined, 7 * DAY],
  ['orders', DAY, DAY],
  ['orders/dead/mail', 14 * DAY, Infinity],
])('a header of format 1 of %s with keepMs %s is read with keepMs %s', (name, keepMs, expected) => {
  const value = JSON.stringify({ format: 1, keepMs, trimmed: 0, floors: [0], groups: [] });
  const state = {
    offsets: [0],
    records: [{ set: STREAM_HEADER, slot: 0, version: 1, value }],
  } as unknown as StreamState;
  expect(new Snapshot(name, state).keepMs).toBe(expected);
});
