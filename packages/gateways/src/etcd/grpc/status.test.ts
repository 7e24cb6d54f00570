import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { encodeMessage } from './status.ts';
import { parseTimeout } from './timeout.ts';

describe('grpc-message', () => {
  test('keeps printable ASCII and percent-encodes everything else', () => {
    expect(encodeMessage('etcdserver: key is not provided')).toBe('etcdserver: key is not provided');
    expect(encodeMessage('100% é\n')).toBe('100%25 %C3%A9%0A');
  });
  test('round-trips any text', async () => {
    const text = fc.string({ unit: 'grapheme', maxLength: 40 });
    await fc.assert(
      fc.property(text, (message) => {
        const encoded = encodeMessage(message);
        expect(encoded).toMatch(/^[ -~]*$/);
        expect(decodeURIComponent(encoded)).toBe(message);
      }),
      { seed: 2 },
    );
  });
});

describe('grpc-timeout', () => {
  test('parses every unit', () => {
    expect(['2H', '3M', '4S', '5m', '6u', '7n'].map(parseTimeout)).toEqual([
      7_200_000, 180_000, 4000, 5, 0.006, 0.000007,
    ]);
  });
  test('rejects malformed values', () => {
    for (const bad of ['', '5', 'm', '-1S', '1.5S', '123456789m', '5 m', '5s'])
      expect(parseTimeout(bad)).toBeUndefined();
  });
});
