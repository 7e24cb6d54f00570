import { expect, test } from 'vitest';
import { bytesOf } from './calls/key.ts';
import { formatRoute, parseRoute, type Route } from './route.ts';

test('routes round-trip through the URL fragment for any key bytes', () => {
  const all = String.fromCharCode(...Array.from({ length: 256 }, (_, byte) => byte));
  const places: Route[] = [
    { view: 'members', under: '' },
    { view: 'keys', under: all, from: all, open: all, revision: 12 },
    { view: 'keys', under: 'jobs/', open: '' },
  ];
  for (const route of places) expect(parseRoute(formatRoute(route))).toEqual(route);
});

test('URL fragments are readable and can be typed by hand', () => {
  expect(formatRoute({ view: 'keys', under: 'jobs/today/' })).toBe('#keys&under=jobs/today/');
  expect(parseRoute('#keys&under=grün%&revision=x').under).toBe(bytesOf('grün%'));
  expect(parseRoute('#nonsense')).toEqual({ view: 'members', under: '' });
});
