import { expect, test } from 'vitest';
import { failureOf } from './kept.ts';

test('of a very long error, others get the beginning', () => {
  expect(failureOf(new Error('x'.repeat(600_000))).message).toHaveLength(20_000);
  expect(failureOf(new Error(`x${'🎈'.repeat(20_000)}`)).message).toHaveLength(19_999);
});
