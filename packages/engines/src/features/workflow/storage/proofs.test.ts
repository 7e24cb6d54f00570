import { expect, test, vi } from 'vitest';
import type { Context } from '../../../runtime/context.ts';
import { microtasksDrained } from '../../../runtime/process/microtasks.ts';
import { digestOf, ParentChecks } from './proofs.ts';

const RECORD = '[{"kind":"checkpoint","atMs":1}]';
const proofOf = (record: string) => ({ workflow: 'w', jobId: 'j', position: 0, digest: digestOf('j', 0, record) });

/** A store whose reads see the journal as it is when they begin, and answer when the test lets them. */
function setUp() {
  const journal = [RECORD];
  const answers: (() => void)[] = [];
  const read = vi.fn(() => {
    const records = [...journal];
    return new Promise((resolve) => answers.push(() => resolve({ records })));
  });
  const store = { read, job: async () => undefined };
  const context = { state: () => ({ of: () => store }), serverClock: { now: () => 0 } };
  const answer = async (): Promise<void> => {
    await microtasksDrained();
    for (const each of answers) each();
  };
  return { journal, read, answer, checks: new ParentChecks(context as unknown as Context<unknown>) };
}

test('children that begin together share one read for each proof', async () => {
  const { checks, read, answer } = setUp();
  const states = Promise.all([RECORD, '[]', RECORD, '[]'].map((record) => checks.stateOf(proofOf(record))));
  await answer();
  expect(await states).toEqual(['stored', 'lost', 'stored', 'lost']);
  expect(read).toHaveBeenCalledTimes(2);
});

test('a child does not rely on a read that began before its check, because a failover may lie between them', async () => {
  const { checks, journal, read, answer } = setUp();
  const first = checks.stateOf(proofOf(RECORD));
  await microtasksDrained();
  expect(read).toHaveBeenCalledTimes(1);
  journal.pop();
  const second = checks.stateOf(proofOf(RECORD));
  await answer();
  expect(await Promise.all([first, second])).toEqual(['stored', 'lost']);
});
