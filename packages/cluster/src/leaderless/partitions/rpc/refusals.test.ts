import { expect, test } from 'vitest';
import { typeMismatchText } from '../../api/type-mismatch.ts';
import { decodeRefusal, PROCESS_PAUSED } from './refusals.ts';

test('refusals have the text that released processes expect', () => {
  expect(PROCESS_PAUSED).toBe('the process that was to write it has stood still');
  expect(typeMismatchText('carts', 'set', 'cells')).toMatch(/^store "carts" holds values of type set, not expiring/);
});

test.each([
  ['the process that was to write it has stood still', 'process-paused'],
  ['store "carts" holds values of type set, not map: give the new one another name', 'other-type'],
  ['store "two\nlines" holds values of type set, not map', 'other-type'],
  ['this process is not a replica of the partition', undefined],
])('the refusal %j decodes as %s', (why, reason) => {
  expect(decodeRefusal(why)).toEqual({ kind: 'refused', why, reason });
});
