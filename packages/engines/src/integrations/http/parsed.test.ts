import { expect, test } from 'vitest';
import { comparable } from './parsed.ts';

test.each(['toString', 'valueOf'])('objects that tell what they hold only by %s differ by that', async (name) => {
  const amount = (cents: number): unknown => Object.create({ [name]: () => cents });
  expect(await comparable([amount(20), amount(900)])).toBe('["20","900"]');
});

test('empty objects of any kind are alike', async () => {
  expect(await comparable([new (class {})(), Object.create(Object.create(null))])).toBe('[{},{}]');
});

test('large bytes within a body are compared by the text that stored fingerprints have', async () => {
  const bytes = (fill: number): Buffer => Buffer.alloc(2 ** 20 + 1, fill);
  const bodies = [1, 1, 2].map((fill) => ({ files: [bytes(fill), 'x'], cover: bytes(3), name: 'a' }));
  const texts = await Promise.all(bodies.map(comparable));
  expect(texts.map((text) => text === JSON.stringify(bodies[0]))).toEqual([true, true, false]);
});

test('an iterator is left for the handler', async () => {
  const rows = [1, 2].values();
  await comparable(rows);
  expect([...rows]).toEqual([1, 2]);
});

test('a body that is nested too deeply is the mistake of its sender', async () => {
  const body: unknown = JSON.parse('['.repeat(20_000) + ']'.repeat(20_000));
  await expect(comparable(body)).rejects.toMatchObject({ code: 'invalid-argument', status: 400, statusCode: 400 });
});
