import type { SeenMember, SeenPartition } from '@quorate/cluster/store';
import { expect, test } from 'vitest';
import { membersText, ringText } from './members.ts';
import { keyText } from './store.ts';

const startedMs = Date.UTC(2026, 0, 2, 3, 4, 5);
const member = (address: string, more: Partial<SeenMember>): SeenMember => {
  return { address, state: 'alive', sinceMs: startedMs, startedMs, isConnected: true, isSelf: false, ...more };
};

test('lists members with their state, its duration and any problem', () => {
  const members = [
    member('a:1', { isSelf: true }),
    member('b:1', { state: 'suspect', sinceMs: startedMs + 176_000, isConnected: false }),
    member('c:1', { state: 'dead', sinceMs: startedMs + 60_000 }),
  ];
  expect(membersText(members, startedMs + 180_000)).toBe(
    [
      'ADDRESS  STATE      SINCE  STARTED (UTC)        NOTES',
      'a:1      alive      3 min  2026-01-02T03:04:05  responded',
      'b:1      suspected  4 s    2026-01-02T03:04:05  no replication connection',
      'c:1      dead       2 min  2026-01-02T03:04:05',
      '',
    ].join('\n'),
  );
});

test('shows the suspicion level of a member that is not responding', () => {
  const members = [0, 12, 4000].map((suspicion) => member('a:1', { suspicion }));
  const notes = membersText(members, startedMs).match(/not responding.*/g);
  expect(notes).toEqual(['not responding, suspicion 12', 'not responding, suspicion above 99']);
});

test('marks a member whose initial sync is incomplete', () => {
  const members = [member('a:1', { isHeard: false }), member('b:1', { isHeard: true })];
  expect(membersText(members, startedMs).match(/\S+ .*initial sync in progress/g)).toEqual([
    expect.stringMatching(/^a:1/),
  ]);
});

test('shows the partitions of each process and those being moved', () => {
  const partition = (of: Partial<SeenPartition>): SeenPartition => {
    return { replicas: 2, partition: 0, epoch: 1, owners: ['a:1', 'b:1'], next: [], ...of };
  };
  const stays = partition({ next: ['b:1', 'a:1'] });
  const partitions = [stays, partition({ partition: 1, next: ['a:1', 'c:1'] })];
  const keepers = [{ name: 'c:1', zone: 'west' }, { name: 'a:1' }, { name: 'b:1' }];
  expect(ringText({ keepers, partitions })).toBe(
    [
      'ADDRESS  ZONE  2 REPLICAS',
      'a:1      -     2',
      'b:1      -     2',
      'c:1      west  0 +1',
      'partitions being moved: 1',
      '',
    ].join('\n'),
  );
  expect(ringText({ keepers: [{ name: 'a:1' }], partitions })).toContain('b:1      -     2\n');
  const some = [stays, partition({ epoch: 4, isCommitted: true })];
  expect(ringText({ keepers, partitions: some })).toMatch(/committed by the core: 1 of 2 partitions, up to epoch 4\n$/);
  expect(ringText({ keepers: [], partitions: [] })).toMatch(/^no store sets replicas/);
});

test('shows all concurrent values of a key', () => {
  expect(keyText({ type: 'register', value: ['by a', 'by b'], bytes: 90 })).toBe(
    '"by a"\n"by b"\n(register, 90 bytes, 2 concurrent values, latest first)',
  );
  expect(keyText({ type: 'register', value: [], bytes: 40 })).toMatch(/^deleted: the key has no value\n/);
  expect(keyText({ type: 'counter', value: 3, bytes: 40 })).toBe('3\n(counter, 40 bytes)');
});
