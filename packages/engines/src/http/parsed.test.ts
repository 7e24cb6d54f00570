import { expect, test } from 'vitest';
import { comparable } from './parsed.ts';

test.each(['toString', 'valueOf'])('objects that tell what they hold only by %s differ by that', async (name) => {
  const amount = (cents: number): unknown => Object.create({ [name]: () => cents });
  expect(await comparable([amount(20), amount(900)])).toBe('["20","900"]');
});

test('empty objects of any kind are alike', async () => {
  expect(await comparable([new (class {})(), Object.create(Object.create(null))])).toBe('[{},{}]');
});
