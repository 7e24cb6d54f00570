import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';
import { SweptRecords } from './swept-records.ts';

const VALUE = Uint8Array.of(1);

test('a steady load of expiring records stays bounded, with a few requests per write', () =>
  simulated(async (_shared, env, { records }) => {
    const swept = new SweptRecords(records, env);
    const get = vi.spyOn(records, 'get');
    await swept.put('permanent', VALUE, 0n);
    for (let i = 0; i < 1000; i++) {
      await swept.put(`k${i}`, VALUE, 0n);
      await swept.expire(`k${i}`, 100_000);
      await sleep(env, 1000);
    }
    const keys = await swept.keys('');
    expect(keys).toEqual(expect.arrayContaining(['permanent', 'k901', 'k999']));
    expect(keys.length).toBeLessThan(170);
    expect(await records.list('')).toHaveLength(2 * keys.length - 1);
    expect(get.mock.calls.length).toBeLessThanOrEqual(6000);
  }));

test.each([
  [undefined, false],
  ['kept', true],
] as const)('after a write with the expiry %s, the old deadline applies: %s', (expiry, applies) =>
  simulated(async (_shared, env, { records }) => {
    const swept = new SweptRecords(records, env);
    const { revision } = await swept.put('k', VALUE, 0n);
    await swept.expire('k', 1000);
    await swept.put('k', VALUE, revision, undefined, expiry);
    expect(await swept.removeIfOver('k')).toBe(false);
    await sleep(env, 1001);
    expect(await swept.removeIfOver('k')).toBe(applies);
    expect(await records.list('')).toHaveLength(applies ? 0 : 1);
  }),
);

test('an index record is read in its stored format, and a damaged one deletes nothing else', () =>
  simulated(async (_shared, env, { records }) => {
    const swept = new SweptRecords(records, env);
    const index = (key: string, text: string) => records.put(`~expiry/${key}`, new TextEncoder().encode(text), 0n);
    await index('due', `{"until":0,"revision":"${(await swept.put('due', VALUE, 0n)).revision}"}`);
    await swept.put('damaged', VALUE, 0n);
    await index('damaged', 'null');
    expect([await swept.removeIfOver('due'), await swept.removeIfOver('damaged')]).toEqual([true, false]);
    expect(await records.list('')).toMatchObject([{ key: 'damaged' }]);
  }));
