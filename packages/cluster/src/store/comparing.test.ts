import { expect, test } from 'vitest';
import { Replica } from './replica.fixture.ts';

const keys = (count: number, name: string): string[] => Array.from({ length: count }, (_, i) => `${name} ${i}`);

test('one comparison brings all that the other one had, also while many keys change all the time', async () => {
  const [here, there] = [new Replica('a', { levels: 2 }), new Replica('b', { levels: 2 })];
  for (const key of keys(500, 'old')) there.edit('register', key, 'set', 1);
  await here.compareWith(there, () => {
    for (const key of keys(100, 'busy')) there.edit('counter', key, 'add', 1);
  });
  expect(here.records.namespace('register', 'register').held).toBe(500);
});

test('a comparison ends, with everything, although more than fits into a message changes all the time', async () => {
  const [here, there] = [new Replica('a', { levels: 1 }), new Replica('b', { levels: 1 })];
  for (const key of keys(50, 'old')) there.edit('set', key, 'add', 'tea');
  await here.compareWith(there, () => {
    for (const key of keys(2, 'large')) there.edit('register', key, 'set', 'x'.repeat(1_100_000));
  });
  expect(here.records.namespace('set', 'set').held).toBe(50);
});
