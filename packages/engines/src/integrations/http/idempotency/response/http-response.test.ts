import { expect, test } from 'vitest';
import { withoutPreset } from './http-response.ts';

test('a header with an empty value is stored, unless earlier middleware has set it', () => {
  const headers = [
    ['x-own', ''],
    ['x-preset', ''],
  ] as const;
  expect(withoutPreset([headers[1]], { status: 200, headers, body: new Uint8Array(0) }).headers).toEqual([headers[0]]);
});
