/**
 * Model-checks small single-register systems that run the real kernels: in every state, the clients' history must be
 * linearizable. State counts are asserted, so that a model that has lost transitions cannot pass by accident. The
 * counterexamples are in `testdata/registers.txt`.
 */
import { describe, expect, test } from 'vitest';
import { type Ballot, sameBallot } from '../../ballot.ts';
import { expectGolden, story, titlesIn } from '../../story.fixture.ts';
import { majorityConfiguration } from '../configuration.ts';
import type { RegisterSystem } from './register-system.fixture.ts';
import { again, growing, ids, readErased, reading, replacing, sound, two, withoutRescan } from './systems.fixture.ts';
import { exploreRegisters } from './world.fixture.ts';

describe('all states are safe with', () => {
  for (const [what, system, states] of sound)
    test(what, () => {
      const explored = exploreRegisters(system);
      expect(explored.violation).toBeUndefined();
      expect(explored.states).toBe(states);
    });
});

/** Whether no later change has built on this one. */
const isLast = (marks: readonly Ballot[] = [], proposals: readonly Ballot[]): boolean =>
  marks.length > 0 && proposals.some((ballot) => sameBallot(ballot, marks.at(-1)!));

const broken: readonly (readonly [what: string, system: RegisterSystem])[] = [
  ['a proposer that ignores what was accepted', { ...two, rules: { binding: () => undefined } }],
  ['an acceptor that accepts what it promised not to', { ...two, rules: { mayAccept: () => true } }],
  [
    'an acceptor that responds before its write is durable',
    { ...two, acceptorDisks: [{ disk: 'waits', crashesMax: 1 }], rules: { answerAfter: () => 0 } },
  ],
  [
    'a change that is applied again without checking for its own mark',
    { ...again, rules: { settlement: () => 'never' } },
  ],
  [
    'a change that is applied again although others built on it',
    {
      ...again,
      rules: { settlement: (held, _, proposals) => (isLast(held?.marks, proposals) ? 'happened' : 'never') },
    },
  ],
  ['a read that returns a value that is not chosen yet', { ...reading, rules: { mayTell: () => true } }],
  [
    'a collection without a sweep',
    { ...readErased, collects: { op: '1a1', steps: ['outdate', 'require-ages', 'erase'] } },
  ],
  [
    'a read that counts responses from before an erasure',
    { ...readErased, rules: { readOutlivesErasure: () => true } },
  ],
  ['acceptors that are added without a rescan', withoutRescan(growing)],
  ['an acceptor that is replaced without a rescan', withoutRescan(replacing)],
  [
    'two acceptors that are added at once',
    {
      ...growing,
      membership: { steps: [{ kind: 'configure', configuration: majorityConfiguration(2, ids.slice(0, 3)) }] },
    },
  ],
];

describe('a violation is found with', () => {
  for (const [what, system] of broken)
    test(what, () => {
      const explored = exploreRegisters(system);
      expect(explored.violation?.what).toMatch(/not linearizable/);
      expectGolden('registers.txt', story(what, explored));
    });
  test('every rule that has a recorded counterexample', () => {
    expect(titlesIn('registers.txt')).toEqual(broken.map(([what]) => what));
  });
});
