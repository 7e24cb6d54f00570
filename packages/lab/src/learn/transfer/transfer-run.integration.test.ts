import { expect, test } from 'vitest';
import { experiment } from '../steps/two-phase-commit.ts';
import type { Fault } from './transfer-experiment.ts';
import { runTransfer } from './transfer-run.ts';

/** The steps in the two ranges, in order. An election and the client's response can overlap with them. */
const VARIANTS: readonly (Fault & { readonly steps: string })[] = [
  { victim: 'nobody', after: 'prepare', steps: 'locked committed unlocked' },
  { victim: 'coordinator', after: 'prepare', steps: 'locked killed aborted unlocked locked committed unlocked' },
  { victim: 'coordinator', after: 'commit', steps: 'locked committed killed unlocked' },
  // No abort is recorded if the coordinator notices the kill before it sends the commit.
  // It then retries until the range has a new leader.
  { victim: 'ann', after: 'prepare', steps: 'locked killed (aborted )?(unlocked locked )+committed unlocked' },
  { victim: 'ann', after: 'commit', steps: 'locked committed killed unlocked' },
  { victim: 'bob', after: 'prepare', steps: 'locked killed aborted unlocked locked committed unlocked' },
  { victim: 'bob', after: 'commit', steps: 'locked committed killed unlocked' },
];

test.each(VARIANTS)(
  'the transfer is applied once if the victim after the $after is $victim',
  async ({ steps, ...fault }) => {
    const record = await runTransfer(fault);
    const { events, audits } = record;
    const kinds = events.map(({ kind }) => kind);
    expect(kinds.filter((kind) => !['began', 'elected', 'returned'].includes(kind)).join(' ')).toMatch(
      new RegExp(`^${steps}$`),
    );
    const elections = events.flatMap((event) => (event.kind === 'elected' ? [event.account] : []));
    expect(elections).toEqual(fault.victim === 'ann' || fault.victim === 'bob' ? [fault.victim] : []);
    expect(kinds.indexOf('returned')).toBeGreaterThan(kinds.indexOf('committed'));
    expect(new Set(audits.map(({ ann, bob }) => `${ann} ${bob}`))).toEqual(new Set(['100 100', '90 110']));

    const { summary, answer } = experiment.read(record);
    expect(summary).toMatch(
      steps.includes('unlocked locked') ? /^The first attempt is aborted/ : /^The first attempt commits/,
    );
    expect(summary).toMatch(/told “committed” .* applied once\.$/);
    expect(experiment.question!.answers[answer]).toBe('It is applied exactly once');
  },
);

test('the result says so if a transfer is applied twice, or to one account', async () => {
  const record = await runTransfer({ victim: 'nobody', after: 'prepare' });
  const answerFor = (ann: number, bob: number): string | undefined =>
    experiment.question!.answers[experiment.read({ ...record, audits: [{ atMs: 1, ann, bob }] }).answer];
  expect(answerFor(80, 120)).toBe('It is retried, and applied twice');
  expect(answerFor(90, 100)).toBe('Only one of the accounts changes');
});
