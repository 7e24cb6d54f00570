import { expect, test } from 'vitest';
import { without } from './answer.ts';

test('a header with an empty value is kept, unless earlier middleware has set it so', () => {
  const headers = [
    ['x-own', ''],
    ['x-preset', ''],
  ] as const;
  expect(without([headers[1]], { status: 200, headers, body: new Uint8Array(0) }).headers).toEqual([headers[0]]);
});
