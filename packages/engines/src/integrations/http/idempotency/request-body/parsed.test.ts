import { expect, test } from 'vitest';
import { comparable } from './parsed.ts';

test.each(['toString', 'valueOf'])(
  'objects that reveal their content only through %s are compared by it',
  async (name) => {
    const amount = (cents: number): unknown => Object.create({ [name]: () => cents });
    expect(await comparable([amount(20), amount(900)])).toBe('["20","900"]');
  },
);

test('empty objects of any class are equal', async () => {
  expect(await comparable([new (class {})(), Object.create(Object.create(null))])).toBe('[{},{}]');
});

test('large byte arrays in a body produce the same text as in stored fingerprints', async () => {
  const bytes = (fill: number): Buffer => Buffer.alloc(2 ** 20 + 1, fill);
  const bodies = [1, 1, 2].map((fill) => ({ files: [bytes(fill), 'x'], cover: bytes(3), name: 'a' }));
  const texts = await Promise.all(bodies.map(comparable));
  expect(texts.map((text) => text === JSON.stringify(bodies[0]))).toEqual([true, true, false]);
});

test('an iterator is not consumed', async () => {
  const rows = [1, 2].values();
  await comparable(rows);
  expect([...rows]).toEqual([1, 2]);
});

test('a body that is nested too deeply gets 400', async () => {
  const body: unknown = JSON.parse('['.repeat(20_000) + ']'.repeat(20_000));
  await expect(comparable(body)).rejects.toMatchObject({ code: 'invalid-argument', status: 400, statusCode: 400 });
});
