import type { SeenHotKey } from '@quorate/cluster/store';
import { expect, test } from 'vitest';
import { hotText, mergeHotKeys } from './hot-keys.ts';

const used = (key: string, readsPerSecond: number, writesPerSecond: number, isHot: boolean = false): SeenHotKey => {
  return { store: 'names', key, readsPerSecond, writesPerSecond, isHot };
};

test('sums access rates across processes and names those that did not respond', () => {
  const heats = new Map([
    ['a:1', { perSecond: 150, keys: [used('ann', 100, 0, true), used('ben', 50, 0)] }],
    ['b:1', { perSecond: 250, keys: [used('ben', 50, 100), used('ann', 99.6, 0.4)] }],
    ['c:1', undefined],
  ]);
  expect(hotText(mergeHotKeys(heats, 2))).toBe(
    [
      'STORE  KEY  READS/S  WRITES/S  SHARE  NOTES',
      'names  ann  200      0.4       50 %   hot: mostly read',
      'names  ben  100      100       50 %',
      'no response from c:1',
      '',
    ].join('\n'),
  );
  expect(mergeHotKeys(heats, 1).keys).toHaveLength(1);
  expect(hotText(mergeHotKeys(new Map(), 9))).toMatch(/^no keys were read or written/);
});
