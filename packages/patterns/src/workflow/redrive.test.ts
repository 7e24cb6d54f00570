/** Journals as earlier releases have stored them: without `after`, without causes, and without plans. */
import { expect, test } from 'vitest';
import type { WorkflowEntry } from './journal.ts';
import { continuedJournal } from './redrive.ts';
import { planRedrive } from './redrive-plan.ts';

type Entry = WorkflowEntry<string>;

const step = (name: string) => ({ type: 'step', name }) as const;
const done = (name: string, atMs: number, tookMs = 0): Entry => ({ kind: 'done', call: step(name), atMs, tookMs });
const failed = (name: string, atMs: number, isConcurrent?: true): Entry => ({
  kind: 'failed',
  call: step(name),
  error: name,
  atMs,
  isConcurrent,
});
const aborted = (error: string): Entry => ({ kind: 'aborted', error, atMs: 99 });
const undone = (name: string): Entry => ({ kind: 'done', call: { type: 'compensation', name }, atMs: 99 });

function planOf(stored: readonly Entry[]): string[] {
  const partsOf = (error: string) => ({ texts: error.split('+'), isCollected: error.includes('+') });
  return planRedrive(continuedJournal(stored), {}, partsOf).calls.map(
    ({ id, action, isUndecided }) => `${id.name} ${isUndecided ? 'undecided' : action}`,
  );
}

test.each<[string, Entry[], string[]]>([
  ['a catch block', [failed('a', 10), done('b', 10), aborted('a')], ['a retry', 'b undecided']],
  ['a concurrent call', [failed('a', 10, true), done('b', 20, 19), aborted('a')], ['a retry', 'b keep']],
  ['a call that may be either', [failed('a', 10, true), done('b', 10), aborted('a')], ['a retry', 'b undecided']],
  ['collected errors', [failed('a', 1), failed('b', 2), aborted('a+b')], ['a retry', 'b retry']],
  ['a handled failure', [failed('a', 1), done('b', 2), failed('c', 3), aborted('c')], ['a keep', 'b keep', 'c retry']],
])('an earlier journal with %s is planned correctly or left undecided', (_, stored, plan) => {
  expect(planOf(stored)).toEqual(plan);
});

test('a redrive without a stored plan keeps its meaning', () => {
  const first = [done('check', 1), done('reserve', 2), done('confirm', 3), failed('charge', 4), done('log', 5)];
  const redriven: Entry = { kind: 'redriven', atMs: 100, epoch: 1, failed: step('charge') };
  const stored = [...first, aborted('charge'), undone('reserve'), redriven];
  const { entries, kept, epochs, retried } = continuedJournal(stored);
  expect([entries, [...kept.keys()], [...epochs], [...retried]]).toEqual([
    [first[0]],
    ['step 0 confirm', 'step 0 log'],
    [['step 0 reserve', 1]],
    ['step 0 charge'],
  ]);
  const rewound = continuedJournal([...stored, { kind: 'redriven', atMs: 200, epoch: 2, rewound: step('check') }]);
  expect([rewound.entries, rewound.kept.size, rewound.epochs.get('step 0 log')]).toEqual([[], 0, 2]);
});
