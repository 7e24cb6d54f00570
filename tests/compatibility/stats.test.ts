import { readFileSync } from 'node:fs';
import { sandbox } from 'quorate/testing';
import { expect, test } from 'vitest';

const sample = readFileSync(new URL('samples/stats/format-1.json', import.meta.url), 'utf8');
const { now, records } = JSON.parse(sample) as { now: number; records: Record<string, object> };

test('archives and reports of the first format are read, and later figures are merged into them', async () => {
  await using box = sandbox({ now });
  const shared = box.instance();
  for (const [key, value] of Object.entries(records))
    await shared.backend.records.put(key, new TextEncoder().encode(JSON.stringify(value)), 0n);
  for (const added of [6, 18]) {
    for (const intervalMs of [60_000, 3_600_000])
      expect(await shared.queue('mail').stats({ since: new Date(now - 600_000), intervalMs })).toMatchObject({
        total: { added, completed: 2, retried: 4, failed: 4, backlog: 0, wait: { count: 10 }, run: { count: 10 } },
        errors: [{ name: 'RangeError', message: 'no user *', count: 8, example: { message: 'no user 2' } }],
      });
    expect((await shared.admin.workflow('orders').stats()).parts).toMatchObject([{ name: 'charge', completed: 2 }]);
    for (let minute = 0; minute < 12; minute++) {
      await shared.queue('mail').add(0);
      await box.advance(60_000);
    }
  }
});
