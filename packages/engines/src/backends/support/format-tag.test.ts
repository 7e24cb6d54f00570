import { expect, test } from 'vitest';
import { parseTagged, taggedJson } from './format-tag.ts';

test.each([[[1, 'v2']], [{ head: 1 }]])('%j is read with and without a tag, and is no JSON with one', (value) => {
  expect([parseTagged(taggedJson(value)), parseTagged(JSON.stringify(value))]).toEqual([value, value]);
  expect(() => JSON.parse(taggedJson(value))).toThrow(SyntaxError);
});

test('a later format is refused', () => {
  expect(() => parseTagged('v10[1]')).toThrow(expect.objectContaining({ code: 'unsupported' }));
});
