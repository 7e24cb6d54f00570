import { expect, test } from 'vitest';
import { Instant, randomBelow } from '../base/index.ts';
import { seeded } from '../testing/random.fixture.ts';
import {
  CommitCoordinator,
  type CommitCoordinatorEffect,
  type CommitCoordinatorInput,
  CommitParticipant,
  type CommitParticipantEffect,
  type CommitParticipantInput,
  type CoordinatorRecord,
  type ParticipantRecord,
} from './index.ts';

type Work = { readonly of: string };

const at = Instant.of;
const participant = (): CommitParticipant<Work> => new CommitParticipant({ self: 'p', activeMs: 50, inquiryMs: 10 });

/** A participant whose writes complete immediately, and whose resource manager votes as the test says. */
class Node {
  readonly log: ParticipantRecord<Work>[] = [];
  readonly told: string[] = [];
  readonly kernel = participant();
  now = 0;

  constructor() {
    this.step({ kind: 'recover', records: [] });
  }

  step(input: CommitParticipantInput<Work>): void {
    const out: CommitParticipantEffect<Work>[] = [];
    this.kernel.step(input, at(this.now), out);
    for (const effect of out) {
      if (effect.kind === 'commit' || effect.kind === 'abort') this.told.push(`${effect.kind} ${effect.transaction}`);
      if (effect.kind !== 'record') continue;
      this.log.push(effect.record);
      if (effect.forced) this.step({ kind: 'recorded', ticket: effect.ticket });
    }
  }
}

function recovered(records: readonly ParticipantRecord<Work>[]) {
  const kernel = participant();
  const out: CommitParticipantEffect<Work>[] = [];
  kernel.step({ kind: 'recover', records }, at(0), out);
  return { kernel, out };
}

const byName = ([a]: readonly [string, unknown], [b]: readonly [string, unknown]): number => (a < b ? -1 : 1);

test('a participant recovers the same state from a checkpoint as from the whole log, and gets no outcome without its work', () => {
  const kinds = ['enlist', 'prepare', 'yes', 'yes', 'no', 'commit', 'abort', 'decide', 'tick'] as const;
  let committed = 0;
  for (let seed = 1; seed <= 300; seed++) {
    const random = seeded(seed);
    const node = new Node();
    const names = ['t0', 't1', 't2', 't3', 't4'];
    for (const transaction of names) node.step({ kind: 'enlist', transaction, coordinator: 'c' });
    for (let i = 0; i < 40; i++) {
      const kind = kinds[randomBelow(random, kinds.length)]!;
      const transaction = names[randomBelow(random, names.length)]!;
      const outcome = randomBelow(random, 2) === 0 ? 'commit' : 'abort';
      if (kind === 'prepare')
        node.step({ kind: 'message', from: 'c', message: { kind, transaction, participants: ['p', 'q'] } });
      else if (kind === 'yes') node.step({ kind: 'voted', transaction, vote: kind, work: { of: transaction } });
      else if (kind === 'no') node.step({ kind: 'voted', transaction, vote: kind });
      else if (kind === 'commit' || kind === 'abort')
        node.step({ kind: 'message', from: 'c', message: { kind, transaction } });
      else if (kind === 'decide') node.step({ kind, transaction, outcome });
      else if (kind === 'tick') node.now += 3;
    }
    const whole = recovered(node.log);
    const short = recovered(node.kernel.checkpoint());
    expect([seed, [...short.kernel.transactions].sort(byName)]).toEqual([
      seed,
      [...whole.kernel.transactions].sort(byName),
    ]);
    expect(names.map((name) => short.kernel.ended(name))).toEqual(names.map((name) => whole.kernel.ended(name)));
    for (const { out } of [whole, short])
      for (const effect of out) {
        // After a wrong heuristic decision, the resource manager keeps that outcome.
        if (effect.kind === 'commit' || effect.kind === 'abort')
          expect([seed, node.told]).toEqual([seed, expect.arrayContaining([`${effect.kind} ${effect.transaction}`])]);
        if ('work' in effect) expect(effect.work).toEqual({ of: effect.transaction });
        committed += effect.kind === 'commit' ? 1 : 0;
      }
  }
  expect(committed).toBeGreaterThan(100);
});

test('a coordinator behaves the same after recovering from a checkpoint as from the whole log', () => {
  for (let seed = 1; seed <= 200; seed++) {
    const random = seeded(seed);
    const log: CoordinatorRecord[] = [];
    const kernel = new CommitCoordinator({ votesMs: 100, retryMs: 10 });
    const step = (input: CommitCoordinatorInput): void => {
      const out: CommitCoordinatorEffect[] = [];
      kernel.step(input, at(0), out);
      for (const effect of out) {
        if (effect.kind !== 'record') continue;
        log.push(effect.record);
        if (effect.forced) step({ kind: 'recorded', ticket: effect.ticket });
      }
    };
    step({ kind: 'recover', records: [] });
    for (const transaction of ['a', 'b', 'c'])
      step({ kind: 'commit', transaction, participants: ['p', 'q'], hasUpdates: false });
    for (let i = 0; i < 20; i++) {
      const transaction = 'abc'[randomBelow(random, 3)]!;
      const from = 'pq'[randomBelow(random, 2)]!;
      const vote = randomBelow(random, 8) === 0 ? 'no' : 'yes';
      if (randomBelow(random, 2) === 0) step({ kind: 'message', from, message: { kind: 'vote', transaction, vote } });
      else step({ kind: 'message', from, message: { kind: 'ack', transaction } });
    }
    const [whole, short] = [log, kernel.checkpoint()].map((records) => {
      const again = new CommitCoordinator({ votesMs: 100, retryMs: 10 });
      again.step({ kind: 'recover', records }, at(0), []);
      return [...again.transactions.keys()].sort();
    });
    expect([seed, short]).toEqual([seed, whole]);
  }
});

test('an invalid time is rejected, and an invalid ticket confirms nothing', () => {
  for (const kernel of [participant(), new CommitCoordinator({ votesMs: 1, retryMs: 1 })])
    expect(() => kernel.step({ kind: 'tick' }, at(Number.NaN), [])).toThrow(
      'now must be a finite number of milliseconds',
    );
  const kernel = new CommitCoordinator({ votesMs: 1, retryMs: 1 });
  kernel.step({ kind: 'recover', records: [] }, at(0), []);
  kernel.step({ kind: 'commit', transaction: 't', participants: [], hasUpdates: true }, at(0), []);
  const out: CommitCoordinatorEffect[] = [];
  kernel.step({ kind: 'recorded', ticket: Number.NaN }, at(0), out);
  expect(out).toEqual([]);
});
