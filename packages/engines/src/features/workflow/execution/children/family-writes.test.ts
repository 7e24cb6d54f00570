import { expect, test } from 'vitest';
import type { ProofState } from '../../storage/proofs.ts';
import { checkParent, Orphaned } from './family-writes.ts';

/** @param states What successive checks find of the parent's record. */
function childWith(states: ProofState[], inbox: readonly string[], redrive?: object) {
  const run = {
    jobId: 'child',
    data: { parent: { proof: {} }, redrive },
    journal: { persist: (send: () => unknown) => send() },
    definition: { context: { state: () => ({ stateOf: async () => states.shift() }) } },
    store: { context: {}, records: () => [JSON.stringify(inbox.map((kind) => ({ kind })))] },
  };
  return run as unknown as Parameters<typeof checkParent>[0];
}

test('a child whose parent has restarted is an orphan, unless a cancellation is in force', async () => {
  await expect(checkParent(childWith(['gone', 'gone'], ['signal']))).rejects.toThrow(Orphaned);
  await expect(checkParent(childWith(['gone', 'gone'], ['cancel'], { messages: 1 }))).rejects.toThrow(Orphaned);
  await expect(checkParent(childWith(['gone'], ['cancel']))).resolves.toBeUndefined();
});

test('a child goes on if a failover loses the restart of its parent during the check', async () => {
  await expect(checkParent(childWith(['gone', 'stored'], []))).resolves.toBeUndefined();
});
