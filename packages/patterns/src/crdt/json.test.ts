import { expect, test } from 'vitest';
import { type Json, jsonCodec } from './index.ts';
import { parseFrozen } from './json.ts';
import { StateReader, StateWriter } from './state-bytes.ts';

const writtenAndRead = (value: Json): Json => {
  const writer = new StateWriter();
  jsonCodec.write(value, writer);
  const reader = new StateReader(writer.take());
  const read = jsonCodec.read(reader);
  reader.expectEnd();
  return read;
};

const VALUE = { name: 'tea', price: 3.5, sold: false, since: null, tags: ['green', ['new']], more: { at: [1, 2] } };

test('nested JSON values survive a round trip', () => {
  expect(writtenAndRead(VALUE)).toEqual(VALUE);
  for (const pass of [writtenAndRead, jsonCodec.keep!]) expect(pass({ a: 1, b: undefined })).toStrictEqual({ a: 1 });
  for (const value of [null, '', 0, -1, true, [], {}]) expect(writtenAndRead(value)).toEqual(value);
});

test('stores a deeply frozen copy', () => {
  for (const kept of [jsonCodec.keep!(VALUE), writtenAndRead(VALUE)] as (typeof VALUE)[]) {
    expect(kept).toEqual(VALUE);
    for (const part of [kept, kept.tags, kept.tags[1], kept.more, kept.more.at])
      expect(Object.isFrozen(part)).toBe(true);
  }
  expect(Object.isFrozen(VALUE.tags)).toBe(false);
});

test.each([
  ['undefined', undefined, 'a value must be representable as JSON, not undefined'],
  ['no number', Number.NaN, 'a value must be representable as JSON, not NaN'],
  ['a large integer', 1n, 'a value must be representable as JSON, not 1n'],
  ['a map, within', { a: [0, new Map()] }, 'a value.a[1] must be representable as JSON, not a Map'],
  [
    'an object of no class',
    [Object.create({ constructor: undefined })],
    'a value[0] must be representable as JSON, not a ',
  ],
])('rejects %s and names its path', (_what, value, message) => {
  expect(() => jsonCodec.keep!(value as Json)).toThrow(message);
});

test('rejects input that is not JSON', () => {
  const writer = new StateWriter();
  writer.text('{');
  expect(() => jsonCodec.read(new StateReader(writer.take()))).toThrow('a value must be JSON');
});

test('stores an array hole as null, as other replicas will see it', () => {
  expect(jsonCodec.keep!(new Array(2))).toStrictEqual([null, null]);
});

test('parses and freezes values nested deeper than the call stack allows', () => {
  let depth = 0;
  let value: unknown = parseFrozen(`${'{"a":'.repeat(50_000)}null${'}'.repeat(50_000)}`);
  for (; value !== null && Object.isFrozen(value); depth++) value = (value as { a: unknown }).a;
  expect(depth).toBe(50_000);
  expect(() => parseFrozen('[1e999]')).toThrow('a value must be representable as JSON, not Infinity');
});

test.each([
  ['[', ']'],
  ['{"a":', '}'],
])('rejects a value well before it is too deep to encode: %s', (open, close) => {
  const nested = (depth: number): string => `${open.repeat(depth)}1${close.repeat(depth)}`;
  expect(JSON.stringify(jsonCodec.keep!(JSON.parse(nested(1500))))).toBe(nested(1500));
  expect(() => jsonCodec.keep!(JSON.parse(nested(1501)))).toThrow('more than 1500 levels deep');
});
