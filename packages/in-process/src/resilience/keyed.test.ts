import { runInNewContext } from 'node:vm';
import { describe, expect, test } from 'vitest';
import { cached, keyedMutex, singleFlight } from './index.ts';
import { keyOf } from './keyed.ts';

const isSame = (one: unknown, other: unknown): boolean => keyOf('cached', one) === keyOf('cached', other);
const request = (path: string, init?: RequestInit): Request => new Request(`http://localhost/${path}`, init);

test.each([
  ['requests', request('1'), request('2')],
  ['requests with different headers', request('1', { headers: { a: '1' } }), request('1', { headers: { a: '2' } })],
  ['requests with different methods', request('1'), request('1', { method: 'DELETE' })],
  ['search parameters', new URLSearchParams('user=1'), new URLSearchParams('user=2')],
  ['URLs', new URL('http://localhost/1'), new URL('http://localhost/2')],
  ['headers', new Headers({ a: '1' }), new Headers({ a: '2' })],
  ['times', new Date(1), new Date(2)],
  ['bytes', Uint8Array.of(1, 2), Uint8Array.of(12)],
  ['buffers', Uint8Array.of(1).buffer, Uint8Array.of(2).buffer],
  ['numbers of 64 bits', { id: 1n }, { id: 2n }],
  ['a number and a bigint', [1], [1n]],
  ['a number and a string', [1], ['1']],
  ['undefined and null in an array', [undefined], [null]],
  ['null and NaN', [null], [Number.NaN]],
  ['a date and its JSON string', [new Date(0)], [new Date(0).toJSON()]],
  ['an object and its JSON string', { a: 1 }, '{"a":1}'],
  ['properties and a string that contains their delimiters', { a: '1,"b":2' }, { a: '1', b: 2 }],
  ['nested arrays', [[1], 2], [[1, 2]]],
])('different values are different keys: %s', (_what, one, other) => {
  expect(isSame(one, other)).toBe(false);
  expect(isSame({ in: [one] }, { in: [other] })).toBe(false);
});

test.each([
  ['properties in a different order', { a: 1, b: { c: 2, d: 3 } }, { b: { d: 3, c: 2 }, a: 1 }],
  ['an undefined property', { a: 1, b: undefined }, { a: 1 }],
  ['NaN', [Number.NaN], [Number.NaN]],
  ['negative zero', [-0], [0]],
  ['requests', request('1'), request('1')],
  ['search parameters', new URLSearchParams('user=1'), new URLSearchParams('user=1')],
  ['bytes', Uint8Array.of(1, 2), Buffer.from([1, 2])],
  ['an object without a prototype', Object.assign(Object.create(null), { a: 1 }), { a: 1 }],
  ['an object from another realm', runInNewContext('({ a: [1] })'), { a: [1] }],
])('equal values are the same key: %s', (_what, one, other) => {
  expect(isSame(one, other)).toBe(true);
});

class Secret {
  readonly #id: number;
  constructor(id: number) {
    this.#id = id;
  }
  get isFirst(): boolean {
    return this.#id === 1;
  }
}
const circular: unknown[] = [];
circular.push({ circular });

describe('a key that cannot be compared is rejected', () => {
  test.each([
    ['is a Set', new Set(['user 1'])],
    ['is a Map', new Map([['user', 1]])],
    ['is a Secret', new Secret(1)],
    ['is a Promise', Promise.resolve(1)],
    ['is a Request', request('1', { method: 'POST', body: 'a' })],
    ['contains a Set', { ids: new Set([1]) }],
    ['contains a function', { by: () => 1 }],
    ['contains a symbol', [Symbol('a')]],
    ['contains a circular reference', circular],
  ])('%s', async (what, key) => {
    const why = (functionName: string): string =>
      `${functionName}: the key ${what}, so it cannot be compared with other keys; use strings, numbers, arrays or plain objects`;
    await expect(cached((_key: unknown) => 1)(key)).rejects.toThrow(why('cached'));
    await expect(singleFlight((_key: unknown) => 1)(key)).rejects.toThrow(why('singleFlight'));
    await expect(keyedMutex()(key, () => 1)).rejects.toThrow(why('keyedMutex'));
    expect(() => cached((_key: unknown) => 1).invalidate(key)).toThrow(why('cached'));
  });
});
