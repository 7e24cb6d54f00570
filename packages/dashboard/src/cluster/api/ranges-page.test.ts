import { encodeKey, type KvKey } from '@quorate/cluster/kv';
import type { RangeStatus } from '@quorate/cluster/ranges';
import { expect, test } from 'vitest';
import { rangesPage } from './ranges-page.ts';

const hexOf = (key: KvKey): string => Buffer.from(encodeKey(key)).toString('hex');

test.each([
  [hexOf(['accounts', 'ann']), '["accounts", "ann"]'],
  [hexOf([1, -0, 2n, true, Uint8Array.of(0, 255)]), '[1, -0, 2n, true, Uint8Array.of(0, 255)]'],
  [hexOf(['a\n"\u202e']), '["a\\n\\"\\u{202e}"]'],
  ['0261', '0x0261'],
])('the boundary %s is shown as %s', async (hex, shown) => {
  const ranges = [{ start: '', end: hex }, { start: hex }] as RangeStatus[];
  const page = await rangesPage({ status: async () => ({ ranges, nodes: [] }) });
  expect(page.ranges.map(({ startKey, endKey }) => [startKey, endKey])).toEqual([
    [undefined, shown],
    [shown, undefined],
  ]);
});
