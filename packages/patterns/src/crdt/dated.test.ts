import { expect, test } from 'vitest';
import { type Codec, dated, jsonCodec, latestFirst, textCodec } from './index.ts';
import { StateReader, StateWriter } from './state-bytes.ts';

test('a value and its time survive a round trip', () => {
  const [codec, writer] = [dated(textCodec), new StateWriter()];
  const written = { atMs: 1_800_000_000_000, value: 'tea' };
  codec.write(written, writer);
  const reader = new StateReader(writer.take());
  expect(codec.read(reader)).toEqual(written);
  reader.expectEnd();
});

test('a value is kept as its own codec keeps it', () => {
  const kept = dated(jsonCodec).keep!({ atMs: 5, value: { tags: ['green'] } });
  expect(kept).toEqual({ atMs: 5, value: { tags: ['green'] } });
  expect(Object.isFrozen(kept.value)).toBe(true);
  const withoutKeep: Codec<string> = { write: textCodec.write, read: textCodec.read };
  expect(dated(withoutKeep)).not.toHaveProperty('keep');
});

test('values are listed newest first, and ties keep their order', () => {
  const written = Object.freeze([1, 3, 2, 3].map((atMs, index) => ({ atMs, value: 'abcd'[index] })));
  expect(latestFirst(written)).toEqual(['b', 'd', 'c', 'a']);
  expect(latestFirst(written.slice(0, 2))).toEqual(['b', 'a']);
  expect(latestFirst(written.slice(0, 1))).toEqual(['a']);
  expect(latestFirst([])).toEqual([]);
});
