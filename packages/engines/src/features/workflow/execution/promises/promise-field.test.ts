import { expect, test } from 'vitest';
import { promiseField } from './promise-field.ts';

test.each([
  { kind: 'an ordinary', promise: Promise.resolve() },
  { kind: 'a frozen', promise: Object.freeze(Promise.resolve()) },
])('$kind promise keeps the last value of each field, and shows none', ({ promise }) => {
  const keys = Reflect.ownKeys(promise);
  const field = promiseField<number>();
  field.set(promise, 1);
  field.set(promise, 2);
  expect([promise, Promise.resolve(), null, 'text'].map(field.get)).toEqual([2, undefined, undefined, undefined]);
  expect(promiseField().get(promise)).toBeUndefined();
  expect(Reflect.ownKeys(promise)).toEqual(keys);
});
