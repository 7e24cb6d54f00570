import { expect, test, vi } from 'vitest';
import { fromText, toText } from './messages.ts';

test('a message round-trips, with binary data at any depth', () => {
  const message = { a: [Buffer.from([0, 255]), { b: new Uint8Array([7]).buffer }], text: '\0b', date: new Date(0) };
  expect(fromText(toText(message))).toEqual({
    a: [Buffer.from([0, 255]), { b: Buffer.from([7]) }],
    text: '\0b',
    date: '1970-01-01T00:00:00.000Z',
  });
  expect(fromText(toText([{ toJSON: () => Buffer.of(7) }]))).toEqual([Buffer.of(7)]);
  expect(fromText(toText({ plain: 'text' }))).toEqual({ plain: 'text' });
});

test('messages for clients preserve dates and non-finite numbers, and serialise to the same JSON', () => {
  const packet = [new Date(0), Number.POSITIVE_INFINITY, Number.NaN, '\0d', 1];
  expect(fromText(toText(packet, 'for-clients'))).toEqual(packet);
  const odd = [new Date(Number.NaN), Object.assign(new Date(0), { toJSON: () => 'then' })];
  expect(JSON.stringify(fromText(toText(odd, 'for-clients')))).toBe(JSON.stringify(odd));
});

test("respects an application's override of Date.prototype.toJSON", () => {
  using _ = vi.spyOn(Date.prototype, 'toJSON').mockReturnValue('04/03/2027');
  expect(fromText(toText([new Date(0)], 'for-clients'))).toEqual(['04/03/2027']);
});

test('does not call Buffer.toJSON, and rejects a cycle that contains a buffer', () => {
  using toJson = vi.spyOn(Buffer.prototype, 'toJSON');
  const file = Buffer.from('abc');
  const message = { file, data: ['upload', file, { file }] };
  const text = toText(message);
  expect(toJson).not.toHaveBeenCalled();
  expect(fromText(text)).toEqual(message);
  expect(() => toText(Object.assign(message, { message }))).toThrow(TypeError);
});
