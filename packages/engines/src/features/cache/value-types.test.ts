import { expect, expectTypeOf, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { WITHOUT_CODEC } from '../../runtime/values/values.ts';
import { entryIn } from './entry.ts';
import { withInstances } from './instances.fixture.ts';

const row = () => ({
  createdAt: new Date(5),
  text: '1970-01-01T00:00:00.005Z',
  history: [{ at: new Date(Number.NaN) }, null, Number.POSITIVE_INFINITY],
  prices: new Map([['tea', new Set([new Date(7)])]]),
  bytes: [Buffer.of(1, 2), Uint8Array.of(3), Float32Array.of(0.5)],
  ...JSON.parse('{"__proto__":{"own":true}}'),
});

test.each([row, () => new Date(1), () => undefined, () => null])('every instance gets the same types: %#', (load) =>
  withInstances(3, async (_env, ...instances) => {
    instances[2]!.link.set('cut');
    for (const { shared } of instances)
      expect(await shared.cache<unknown>('c', load, { freshMs: 60_000 }).get('k')).toStrictEqual(load());
  }),
);

test('an instance of a class is plain data on the loading instance too, and its type says so', () =>
  simulated(async (shared) => {
    class Price {
      cents = 300;
      format(): void {}
    }
    const cache = shared.cache('c', () => [new Price()], {
      freshMs: 9,
    });
    expect([await cache.get('a'), await cache.get('b')]).toStrictEqual([[{ cents: 300 }], [{ cents: 300 }]]);
    expectTypeOf(await cache.get('a')).toEqualTypeOf<{ cents: number }[]>();
  }));

test.each([
  ['{"value":{"at":"1970-01-01T00:00:00.005Z"},"at":0,"attempt":"a"}', '1970-01-01T00:00:00.005Z'],
  ['{"value":{"at":"1970-01-01T00:00:00.005Z"},"at":0,"attempt":"a","types":{"at":["Date"]}}', new Date(5)],
  ['{"value":{"at":1},"at":0,"attempt":"a","types":{"at":["a future type"],"__proto__":{"x":["Date"]}}}', 1],
])('the entry %s of an earlier release is readable', (text, at) => {
  expect(entryIn(WITHOUT_CODEC, { value: new TextEncoder().encode(text), revision: 1n }).value).toEqual({ at });
});
