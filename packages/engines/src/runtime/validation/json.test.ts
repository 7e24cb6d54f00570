import { afterEach, expect, test, vi } from 'vitest';
import { memory } from '../../backends/memory/index.ts';

afterEach(() => void vi.restoreAllMocks());

const prices = new Map([['tea', 3]]);

test('an input is refused if JSON would lose a part of it, and the error names that part', async () => {
  await using shared = memory();
  const settings = await shared.settings<{ shop: object; any: unknown }>('x', { shop: {}, any: null });
  const refused = (done: Promise<unknown>, message: string): Promise<void> =>
    expect(done).rejects.toMatchObject({ code: 'invalid-argument', message: expect.stringContaining(message) });
  await refused(settings.set({ shop: prices }), 'shop is a Map, which JSON serialises as {}: use an object');
  await refused(settings.set({ shop: { rules: [1, { on: /x/ }] } }), 'rules[1].on in shop is a RegExp');
  await refused(settings.set({ shop: { max: Number.POSITIVE_INFINITY } }), 'shop.max cannot be Infinity');
  await refused(settings.set({ shop: { id: 1n } }), 'shop must be JSON-serialisable');
  await refused(settings.set({ any: () => {} }), 'any must be JSON-serialisable');
  expect(settings.values).toEqual({ shop: {}, any: null });
  await refused(shared.register('web', { tags: new Set(['a']) }), 'tags in value is a Set');
  for (const part of [new File(['a'], 'a.txt'), new FormData(), prices.values(), new ReadableStream()])
    await refused(shared.outbox().send(undefined, { key: 'a', body: { part } }), 'part in body is a ');
  const body = { total: Promise.resolve(1) };
  await refused(shared.outbox().send(undefined, { key: 'a', body }), 'total in body is a Promise');
  await refused(shared.sagas('x', [{ name: 'a', run() {} }]).run('1', { prices }), 'prices in input is a Map');
});

test('dates, class instances and objects with toJSON are stored as JSON writes them', async () => {
  class Price {
    readonly cents = 300;
  }
  await using shared = memory();
  const settings = await shared.settings<{ shop: object }>('x', { shop: prices });
  const own = { prices, toJSON: () => [...prices] };
  await settings.set({ shop: { at: new Date(0), price: new Price(), own, none: undefined, empty: {} } });
  const at = '1970-01-01T00:00:00.000Z';
  expect(settings.values.shop).toEqual({ at, price: { cents: 300 }, own: [['tea', 3]], empty: {} });
});

test('a result with such a part raises one warning, because the work has been done', async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  await using shared = memory();
  const cache = shared.cache('x', () => ({ prices }), { freshMs: 1000 });
  const sagas = shared.sagas('x', [{ name: 'ask', run: () => prices }]);
  for (const key of ['a', 'b']) {
    expect(await shared.once(key, () => [prices])).toEqual([{}]);
    expect(await cache.get(key)).toEqual({ prices });
    expect(await sagas.run(key, 1)).toMatchObject({ kind: 'completed' });
  }
  expect(warn.mock.calls.map(([message]) => String(message).split(',')[0])).toEqual([
    '[0] in the result of a is a Map',
    'the result of step ask is a Map',
  ]);
});

test('a Set in the result of toJSON is refused', async () => {
  await using shared = memory();
  const body = { order: { toJSON: () => ({ items: new Set(['tea']) }) } };
  await expect(shared.outbox().send(undefined as never, { key: 'a', body })).rejects.toThrow(/order.items .* is a Set/);
});

test('a result whose toJSON works only once is stored', async () => {
  await using shared = memory();
  const parts = [{ fields: {} }];
  await shared.once('x', () => ({ toJSON: () => parts.pop()!.fields }));
  expect(await shared.once('x', () => 'again')).toEqual({});
});
