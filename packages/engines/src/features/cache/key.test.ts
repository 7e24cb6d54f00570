import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';

test('a URL that is modified after the call is a different key', () =>
  simulated(async (shared) => {
    const pages = shared.cache('c', (key) => (key as unknown as URL).search, { freshMs: 60_000 });
    const url = new URL('http://127.0.0.1/');
    const asked = ['?1', '?2', '?3'].map((search) => pages.get(Object.assign(url, { search }) as never));
    expect(await Promise.all(asked)).toEqual(['?1', '?2', '?3']);
  }));

test('a number is the same key as its text', () =>
  simulated(async (shared) => {
    let loads = 0;
    const users = shared.cache('c', () => ++loads, { freshMs: 60_000 });
    await users.get(7 as never);
    await users.invalidate('7');
    expect(await users.get(7 as never)).toBe(2);
  }));

test('different arrays are different keys', () =>
  simulated(async (shared) => {
    const cache = shared.cache('c', (key) => JSON.stringify(key), { freshMs: 60_000 });
    for (const key of [['a', 'b,c'], ['a,b', 'c'], [['a', 'b'], 'c'], [new Date(1)], [new Date(2)]])
      expect(await cache.get(key as never)).toBe(JSON.stringify(key));
  }));
