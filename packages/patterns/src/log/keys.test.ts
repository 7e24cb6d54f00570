import { expect, test } from 'vitest';
import { WallTime } from '../base/index.ts';
import { LowWaterMark, MemoryLog } from './index.ts';

const at = WallTime.of;
const value = Uint8Array.of(1);

test('compaction distinguishes numeric keys, and keeps the last record of each', () => {
  const log = new MemoryLog({ roll: { segmentBytesMax: 60 }, compaction: { dirtyRatioMin: 0 } });
  for (const key of [1, 2, 1, 3, 4, 5]) log.append({ key: key as unknown as string, value, timestamp: at(1) }, at(1));
  log.advance(6);
  log.compact(at(2));
  expect(log.read(0, 10).map(({ key }) => key)).toEqual(['2', '1', '3', '4', '5']);
});

test('keys that UTF-8 would alter, and values that are not bytes, are rejected', () => {
  const log = new MemoryLog();
  const append = (key: unknown, bytes: unknown) => () =>
    log.append({ key: key as string, value: bytes as Uint8Array, timestamp: at(1) }, at(1));
  expect(append('\ud83d', value)).toThrow('a key must be well-formed text');
  expect(append(undefined, value)).toThrow('a key must be a string or a number, not undefined');
  expect(append('k', 'text')).toThrow('a value must be bytes, or undefined');
  expect(log.endOffset).toBe(0);
});

test('a record with an invalid time is rejected, since its segment would never roll by age', () => {
  const log = new MemoryLog();
  const append = (timestamp: number, now: number) => () =>
    log.append({ key: 'k', value, timestamp: at(timestamp) }, at(now));
  expect(append(1, Number.NaN)).toThrow('now must be a finite number of milliseconds');
  expect(append(Number.NaN, 1)).toThrow('timestamp must be a finite number of milliseconds');
  expect(log.endOffset).toBe(0);
});

test('releasing up to NaN is rejected, and the segment is kept', () => {
  const marks = new LowWaterMark();
  marks.opened(1);
  marks.written(1, 1, 5);
  marks.opened(2);
  expect(() => marks.release(1, Number.NaN)).toThrow('index must be >= 0, not NaN');
  expect(marks.removable).toBeUndefined();
});
