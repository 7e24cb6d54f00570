/// <reference lib="esnext.temporal" />
import { readFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { runInNewContext } from 'node:vm';
import { describe, expect, expectTypeOf, test } from 'vitest';
import { type Codec, EncodedValue } from './codec.ts';
import { digestOfValue, isSameValue } from './compare.ts';
import { DEPTH_MAX } from './plain-json.ts';
import type { StoredValue } from './stored.ts';
import { Values, WITHOUT_CODEC } from './values.ts';

const MAX_BYTES = 2 ** 20;
const encode = (value: unknown, values = WITHOUT_CODEC): string => values.encode('data', value, MAX_BYTES);
const roundTrip = (value: unknown, values = WITHOUT_CODEC): unknown => values.decode(encode(value, values));
const asResult = (value: unknown): unknown =>
  WITHOUT_CODEC.decode(WITHOUT_CODEC.encodeResult('data', value, MAX_BYTES));

function salted(): Codec {
  let salt = 0;
  return {
    encode: (text) => `${salt++}:${Buffer.from(text).toString('base64')}`,
    decode: (text) => Buffer.from(text.split(':')[1]!, 'base64').toString(),
  };
}

function nested(depth: number, innermost: unknown): unknown {
  let value = innermost;
  for (let level = 0; level < depth; level++) value = [value];
  return value;
}

describe.each([
  ['without a codec', WITHOUT_CODEC],
  ['with a codec', new Values(salted())],
])('%s', (_name, values) => {
  test.each<[string, unknown]>([
    ['a Date', new Date(5)],
    ['a bigint', -(2n ** 70n)],
    ['numbers that JSON lacks', [Number.NaN, Infinity, -Infinity, -0]],
    ['NaN by itself', Number.NaN],
    ['Buffers', [Buffer.from('pdf'), Buffer.alloc(0)]],
    ['typed arrays', [new Float64Array([Number.NaN, 1.5]), new BigInt64Array([1n]), new Uint8Array(0)]],
    ['an ArrayBuffer and a DataView', [new ArrayBuffer(2), new DataView(new ArrayBuffer(3))]],
    ['a Map with object keys', new Map<unknown, unknown>([[{ a: 1 }, new Set([new Date(0)])]])],
    ['a RegExp and a URL', [/a"\\/giu, new URL('https://example.com/?a')]],
    ['undefined in an array', [undefined, 1]],
    ['awkward text next to a bigint', { '\0\ud800<': '\0\udc00</script>\u2028', n: 1n }],
    ['awkward keys next to a bigint', { ...JSON.parse('{"__proto__":{"a":1}}'), constructor: 1, then: 2, n: 1n }],
  ])('%s comes back unchanged', (_what, value) => {
    const text = Buffer.from(encode(value, values)).toString();
    expect(() => JSON.parse(text)).not.toThrow();
    expect(isDeepStrictEqual(values.decode(text), value)).toBe(true);
    const record = JSON.parse(JSON.stringify(values.pack({ id: 7, value }, ['value'])));
    expect(isDeepStrictEqual(values.unpack(record, ['value']), { id: 7, value })).toBe(true);
  });

  test.each([
    Temporal.Instant.from('2030-01-01T00:00:00.000000001Z'),
    Temporal.ZonedDateTime.from('2030-10-27T02:30+01:00[Europe/Berlin]'),
    Temporal.PlainDate.from('2030-01-31[u-ca=hebrew]'),
    Temporal.PlainTime.from('07:30'),
    Temporal.PlainDateTime.from('2030-01-31T07:30'),
    Temporal.PlainYearMonth.from('2030-01'),
    Temporal.PlainMonthDay.from('02-29'),
    Temporal.Duration.from({ hours: -36, milliseconds: -1500 }),
  ])('the Temporal value %s comes back unchanged', (value) => {
    const { at } = roundTrip({ at: value }, values) as { at: object };
    expect([at.constructor, String(at)]).toEqual([value.constructor, String(value)]);
    expect(Reflect.get(at, 'milliseconds')).toBe(Reflect.get(value, 'milliseconds'));
    expect(isSameValue(at, String(value))).toBe(true);
    expectTypeOf<StoredValue<typeof value>>().toEqualTypeOf<typeof value>();
  });

  test('a plain value that looks like an envelope stays plain', () => {
    const lookalike = JSON.parse(encode(new Date(0), values));
    expect(values.decode(JSON.stringify(lookalike))).toEqual(lookalike);
    expect(roundTrip(lookalike, values)).toEqual(lookalike);
    expect(values.unpack({ value: lookalike }, ['value'])).toEqual({ value: lookalike });
  });

  test.each([1, 1n])('the nesting limit is the same around %o', (innermost) => {
    expect(isSameValue(roundTrip(nested(DEPTH_MAX, innermost), values), nested(DEPTH_MAX, innermost))).toBe(true);
    expect(() => encode(nested(DEPTH_MAX + 1, innermost), values)).toThrow('data is nested more than 1000 levels');
  });

  test('a result that cannot be stored is recorded as such', () => {
    const text = values.encodeResult('the result', 'x'.repeat(MAX_BYTES), MAX_BYTES);
    expect(() => values.decode(text)).toThrow(expect.objectContaining({ outcome: 'applied', reason: 'too-large' }));
    expect(values.inspect(text)).toBeUndefined();
  });
});

test('plain JSON is stored as JSON.stringify writes it', () => {
  const value = { a: [1, 'é', null, { b: true }], missing: undefined };
  expect(encode(value)).toBe(JSON.stringify(value));
});

test('the stored samples open, without and with a codec', () => {
  const samples = readFileSync(new URL('testdata/format-1.txt', import.meta.url), 'utf8')
    .trim()
    .split('\n');
  const values = new Values({ encode: (text) => btoa(text), decode: (text) => atob(text) });
  const expected = {
    at: new Date(0),
    big: 7n,
    bytes: Buffer.from('hi'),
    floats: Float32Array.of(1.5),
    map: new Map([['a', new Set([1])]]),
    nan: Number.NaN,
    far: Number.POSITIVE_INFINITY,
  };
  expect(samples.map((text) => values.decode(text))).toEqual([expected, expected]);
});

test('the stored sample of Temporal values opens', () => {
  const text = readFileSync(new URL('testdata/temporal.txt', import.meta.url), 'utf8').trim();
  const [at, duration] = WITHOUT_CODEC.decode(text) as [Temporal.Instant, Temporal.Duration];
  expect([at.epochMilliseconds, duration.milliseconds]).toEqual([0, 1500]);
});

test('the stored sample of dropped members opens', () => {
  const text = readFileSync(new URL('testdata/dropped-members.txt', import.meta.url), 'utf8').trim();
  type User = { name: string; isBanned?: boolean };
  const { users, byId } = WITHOUT_CODEC.decode(text) as { users: User[]; byId: Map<number, User> };
  for (const user of [users[0]!, byId.get(1)!]) expect(() => user.isBanned).toThrow(TypeError);
  expect([users[0]!.name, users[1]!.isBanned]).toEqual(['ann', undefined]);
});

test('hidden fields and the members of a subclass are dropped like getters, and can be assigned', () => {
  class Rows extends Array<number> {
    count = 3;
  }
  class Account {
    id = 7;
    constructor() {
      Object.defineProperty(this, 'balance', { value: 20 });
    }
  }
  const text = WITHOUT_CODEC.encodeResult('the result', [Rows.of(1), new Account()], MAX_BYTES);
  const [rows, account] = WITHOUT_CODEC.decode(text) as [Rows, { balance: number }];
  for (const read of [() => rows.count, () => account.balance]) expect(read).toThrow(TypeError);
  expect(JSON.stringify([rows, account])).toBe('[[1],{"id":7}]');
  account.balance = 5;
  expect(roundTrip(account)).toEqual({ id: 7, balance: 5 });
});

test('an envelope survives the normalisation of a jsonb column', () => {
  expect(WITHOUT_CODEC.decode('{"$quorate": 1.0, "typedValue": [["BigInt", "7"]]}')).toBe(7n);
});

test('a view does not store the rest of its buffer', () => {
  const bytes = new TextEncoder().encode('secret, public');
  expect((roundTrip(bytes.subarray(8)) as Uint8Array).buffer.byteLength).toBe(6);
});

test('values from another realm are recognised', () => {
  const value = runInNewContext('({ at: new Date(1), map: new Map([[1, new Uint16Array([2])]]) })');
  expect(roundTrip(value)).toEqual({ at: new Date(1), map: new Map([[1, new Uint16Array([2])]]) });
});

test('an instance in a result is stored as its fields or its toJSON(), and the types say so', () => {
  class Order {
    readonly at = new Date(0);
    readonly price = { toJSON: () => '1.50' };
    readonly total = (): number => 1;
  }
  expect(asResult(new Order())).toStrictEqual({ at: new Date(0), price: '1.50' });
  expectTypeOf<StoredValue<Order>>().toEqualTypeOf<{ readonly at: Date; readonly price: string }>();
  expectTypeOf<StoredValue<{ n: bigint; all: Set<Buffer> }>>().toEqualTypeOf<{ n: bigint; all: Set<Buffer> }>();
});

test('an error inside a value keeps its name, message and plain fields', () => {
  const [error] = roundTrip([Object.assign(new TypeError('no'), { status: 402 })]) as Error[];
  expect(error).toBeInstanceOf(Error);
  expect(error).toMatchObject({ name: 'TypeError', message: 'no', status: 402 });
});

test("a library's error comes back as an error, whatever its tag and its toJSON()", () => {
  class Tagged extends Error {
    readonly [Symbol.toStringTag] = 'Tagged';
  }
  class WithJson extends Error {
    toJSON(): object {
      return { transform: () => {} };
    }
  }
  const inherited = Object.assign(Object.create(Error.prototype), { message: 'no', toJSON: () => 1 });
  const all = [new Tagged('no'), new WithJson('no'), inherited, new DOMException('no'), runInNewContext('Error("no")')];
  for (const copy of [roundTrip(all), asResult(all)] as Error[][])
    expect(copy.map((error) => error instanceof Error && error.message)).toEqual(all.map(() => 'no'));
  expectTypeOf<StoredValue<WithJson>>().toEqualTypeOf<Error>();
});

class Row {
  readonly prices = [20, 5];
}
class Cart extends Row {
  get total(): number {
    return 25;
  }
}
class Basket extends Cart {}
class List extends Array {
  first(): void {}
}
class Day extends Date {
  isHoliday(): void {}
}

test('an instance without methods and getters is stored as its fields', () => {
  class Rows extends Array {}
  class Time extends Date {}
  const value = [new Row(), Rows.of(1), new Time(0), Object.create(null)];
  expect(roundTrip(value)).toStrictEqual([{ prices: [20, 5] }, [1], new Date(0), {}]);
});

const circular: Record<string, unknown> = {};
circular['self'] = circular;

test.each<[unknown, string]>([
  [undefined, 'data must not be undefined'],
  [{ a: [Promise.resolve()] }, 'a[0] in data is a Promise, which cannot be stored: await it'],
  [{ run() {} }, 'run in data is a function'],
  [[Symbol()], '[0] in data is a symbol'],
  [new WeakMap(), 'data is a WeakMap'],
  [new Map([['k', new Headers()]]), 'k in data is a Headers'],
  [{ cart: new Basket() }, 'cart in data is an instance of Basket with the getter total'],
  [Object.assign(new Row(), { sum() {} }), 'data is an instance of Row with the method sum()'],
  [{ amount: { toJSON: () => '1.50' } }, 'amount in data is an object with the method toJSON()'],
  [[new List()], '[0] in data is an instance of List with the method first()'],
  [new Day(), 'data is an instance of Day with the method isHoliday()'],
  [circular, 'self in data is a circular reference'],
])('%o is refused', (value, message) => {
  expect(() => encode(value)).toThrow(message);
});

test('a value that repeats its parts is refused before it is expanded', () => {
  let value: unknown = 'x';
  for (let level = 0; level < 60; level++) value = [value, value];
  for (const each of [value, Array(4000).fill('x'.repeat(MAX_BYTES - 2)), new Array(2 ** 32 - 1)])
    expect(() => WITHOUT_CODEC.encode('data', each, 10_000)).toThrow(expect.objectContaining({ reason: 'too-large' }));
});

test('a value with more objects than are copied unmeasured is stored whole', () => {
  const value = [1n, ...Array.from({ length: 60_000 }, () => [])];
  expect(isDeepStrictEqual(roundTrip(value), value)).toBe(true);
});

test('without the right codec, decode throws and inspect returns a placeholder that can be stored again', () => {
  const values = new Values(salted());
  const text = encode({ card: 1 }, values);
  for (const other of [WITHOUT_CODEC, new Values({ encode: String, decode: () => 'garbage' })]) {
    expect(() => other.decode(text)).toThrow(expect.objectContaining({ reason: 'undecodable' }));
    expect(other.inspect(text)).toBeInstanceOf(EncodedValue);
    expect(other.inspectText(values.encodeText('declined'))).toBe('[encoded]');
    expect(values.decode(encode(other.inspect(text), other))).toEqual({ card: 1 });
  }
});

test('an asynchronous codec is refused', () => {
  const values = new Values({ encode: async (text: string) => text, decode: String } as never);
  expect(() => encode(1, values)).toThrow('codec.encode() must return a string synchronously');
});

test('comparison ignores the order of keys, and nothing else', () => {
  const value = { a: 1, b: new Map(Object.entries({ x: 1, y: 2n })), at: new Date(0) };
  const reordered = { at: new Date(0), c: undefined, b: new Map(Object.entries({ y: 2n, x: 1 })), a: 1 };
  expect(isSameValue(value, reordered)).toBe(true);
  expect(digestOfValue(value)).toBe(digestOfValue(reordered));
  const distinct = [
    undefined,
    null,
    Number.NaN,
    1,
    '1',
    1n,
    [1, 2],
    [2, 1],
    {},
    new Map(),
    new Set(),
    Buffer.from('a'),
  ];
  expect(new Set([...distinct, Buffer.from('b')].map(digestOfValue)).size).toBe(distinct.length + 1);
});

test('a result that exposes a private field is refused, unless it has toJSON()', () => {
  class Money {
    readonly currency = 'EUR';
    readonly #cents = 5;
    get cents(): number {
      return this.#cents;
    }
  }
  class Price extends Money {}
  class Total extends Money {
    toJSON(): number {
      return this.cents;
    }
  }
  expect(() => asResult({ price: new Price() })).toThrow('price in data is an instance of Price whose cents is');
  expect(asResult(new Total())).toBe(5);
});
