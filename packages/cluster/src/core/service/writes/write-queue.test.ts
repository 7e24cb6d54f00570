import { expect, test } from 'vitest';
import type { RaftGroup } from '../../../raft/types.ts';
import type { LeaderView } from '../leader/leader-view.ts';
import type { WriteSink } from './write-batch.ts';
import { WriteQueue } from './write-queue.ts';

/** A queue on a leader that commits nothing. */
function queue(): WriteQueue {
  return new WriteQueue({
    tasks: { defer: () => {} },
    group: { propose: () => {} } as unknown as RaftGroup,
    view: { leads: true, leader: 1 } as unknown as LeaderView,
    forward: () => {},
  });
}
const sink: WriteSink = { written() {}, refused() {} };

/** Submits writes until one is rejected. */
function flood(writes: WriteQueue, command: Uint8Array): number {
  let asked = 0;
  while (writes.hasRoomFor(asked, asked * command.length) && writes.add(command, sink, asked) === undefined) asked += 1;
  return asked;
}

test.each([
  ['many small writes', 10],
  ['large ones', 1_000_000],
])('a client that floods the queue with %s leaves capacity for others', (_what, length) => {
  const writes = queue();
  const taken = flood(writes, new Uint8Array(length));
  expect(taken).toBeGreaterThan(50);
  expect(writes.hasRoomFor(taken, taken * length)).toBe(false);
  for (const other of [0, 1]) {
    expect(writes.hasRoomFor(other, other * length)).toBe(true);
    expect(writes.add(new Uint8Array(length), sink, other)).toBe(undefined);
  }
  // A second such client gets no more than the first.
  expect(flood(writes, new Uint8Array(length))).toBeLessThan(taken / 10);
});

test('rejects a command that might not fit into an entry', () => {
  const writes = queue();
  expect(writes.add(new Uint8Array(7 * 2 ** 20), sink, 0)).toBe(undefined);
  const refusal = writes.add(new Uint8Array(7 * 2 ** 20 + 1), sink, 1);
  expect([refusal, writes.inFlight]).toMatchObject([{ code: 'request-too-large', outcome: 'not-applied' }, 1]);
});
