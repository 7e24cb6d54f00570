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
  // No worker runs, so the twelve jobs of the first round are the backlog of the second.
  for (const { added, backlog } of [
    { added: 6, backlog: 0 },
    { added: 18, backlog: 12 },
  ]) {
    for (const intervalMs of [60_000, 3_600_000])
      expect(await shared.queue('mail').stats({ since: new Date(now - 600_000), intervalMs })).toMatchObject({
        total: { added, completed: 2, retried: 4, failed: 4, backlog, wait: { count: 10 }, run: { count: 10 } },
        errors: [{ name: 'RangeError', message: 'no user *', facts: {}, count: 8 }],
      });
    expect(JSON.stringify(await shared.queue('mail').stats())).not.toContain('no user 2');
    expect((await shared.admin.workflow('orders').stats()).parts).toMatchObject([{ name: 'charge', completed: 2 }]);
    for (let minute = 0; minute < 12; minute++) {
      await shared.queue('mail').add(0);
      await box.advance(60_000);
    }
  }
});

test('a group of errors with facts is read from a report', async () => {
  await using box = sandbox({ now });
  const shared = box.instance();
  const group = `{"name":"Error [23505, constraint users_pkey]","facts":{"code":"23505","constraint":"users_pkey"},"message":"duplicate key *","atMs":1799497271000,"jobId":"a2fa654235b5f57defe1a6b9"}`;
  const point = [29991621, 0, 0, null, null, null, [[0, 0, 1, 1799497271000, 1799497271000]]];
  const report = { format: 1, series: [['queue/mail', { groups: [group], parts: [[null, [point]]] }]] };
  await shared.backend.records.put(
    'stats/new/0myoe8qpx01ce225c9f',
    new TextEncoder().encode(JSON.stringify(report)),
    0n,
  );
  expect((await shared.queue('mail').stats()).errors).toMatchObject([
    { name: 'Error', facts: { code: '23505', constraint: 'users_pkey' }, message: 'duplicate key *', failed: 1 },
  ]);
});
