import { binaryFromBytes } from '@quorate/patterns/base';
import { expect, test } from 'vitest';
import { type EngineEntry, EngineSpace, type RangeEngine } from './engine.ts';
import { VersionStore } from './version-store.ts';

test('removing a span page by page reads each stored record about once', async () => {
  const records = new Map<string, EngineEntry>();
  let scanned = 0;
  const engine: RangeEngine = {
    get: (key) => records.get(binaryFromBytes(key))?.value,
    *scan(start, end) {
      // The test writes its keys in order.
      for (const [key, entry] of records) {
        if (key < binaryFromBytes(start) || key >= binaryFromBytes(end)) continue;
        scanned += 1;
        yield entry;
      }
    },
    async write(changes) {
      for (const { key, value } of changes) records.set(binaryFromBytes(key), { key, value: value! });
    },
    async close() {},
  };
  const store = new VersionStore(new EngineSpace(engine, 1, 0));
  const version = { timestamp: 1, position: 0, encoding: 3, data: new Uint8Array(64 * 1024), expireAtMs: 0 };
  for (let i = 100; i < 200; i++) store.add(`k${i}`, version);
  await store.flush([]);

  const span = { start: 'k120', end: 'l' };
  let pages = 1;
  while (!store.removePage(span)) pages += 1;
  expect(pages).toBeGreaterThanOrEqual(10);
  expect(store.usage.keys).toBe(20);
  expect(scanned).toBeLessThanOrEqual(80 + pages);
});
