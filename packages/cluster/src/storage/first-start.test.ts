import { expect, test } from 'vitest';
import { damageReason, NEW_DISK } from './first-start.ts';

test('the marker of a new log is the text that released nodes have written', () => {
  const stored = 'there was nothing in this directory: it is the first start of this member, or its disk was replaced';
  expect(NEW_DISK).toBe(stored);
  expect([stored, 'a segment is gone', undefined].map(damageReason)).toEqual(['new-disk', 'data-loss', undefined]);
});
