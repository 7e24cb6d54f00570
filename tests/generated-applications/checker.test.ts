import type { Problem, WorkflowRunInfo } from '@quorate/engines';
import { expect, test } from 'vitest';
import { verdictOn } from './checker.fixture.ts';
import type { Sighting } from './inventory.fixture.ts';
import { Ledger, OUTAGE } from './ledger.fixture.ts';
import { type Call, type Input, planOf } from './plan.fixture.ts';

const BY_TRIGGER = { stream: 'sales', key: 'a' } as const;
const PROBLEM = { feature: 'queue', name: 'jobs', kind: 'dead-letters' } as Problem;
const WAITING = { state: 'waiting', input: 't1', redrivenAt: [] } as unknown as WorkflowRunInfo;

interface Scene {
  /** They get the tokens t1, t2 and so on, and are acknowledged in this order. */
  readonly calls: readonly (Call & Partial<Pick<Input, 'via'>>)[];
  /** Tokens with their idempotency keys. */
  readonly effects?: readonly (readonly [string, string?])[];
  readonly listed?: Partial<Sighting>;
  readonly run?: WorkflowRunInfo;
  readonly problems?: readonly Problem[];
  readonly isRepaired?: boolean;
}

function faultsOf({ calls, effects = [], listed, run, problems = [], isRepaired = false }: Scene): readonly string[] {
  const ledger = new Ledger(() => 0);
  ledger.triggersSince = ledger.tick();
  for (const [index, call] of calls.entries()) {
    const sending = ledger.begin({ via: 'call', ...call, token: `t${index + 1}` });
    sending.acknowledgedAt = ledger.tick();
    sending.settledAt = sending.acknowledgedAt;
  }
  for (const [token, key] of effects) ledger.apply(token, key);
  const sighting = {
    token: 't1',
    state: 'failed',
    place: 'jobs',
    holder: 'queue',
    problem: PROBLEM,
    ...listed,
  } as const;
  const inventory = {
    sightings: listed === undefined ? [] : [sighting],
    runs: new Map(run === undefined ? [] : [['orders/a', run]]),
    groups: [],
    outbox: { waiting: 0, heldKeys: [] },
  };
  return verdictOn({ setting: { shape: planOf(1).shape, ledger }, inventory, problems, isRepaired }).faults;
}

const JOB: Call = { kind: 'job' };
const DEBOUNCED: Call = { kind: 'job', debounce: 'a' };
const START: Call = { kind: 'start', id: 'a' };

test.each<[string, Scene, RegExp]>([
  ['a token that is nowhere', { calls: [JOB] }, /t1 has vanished/],
  ['a failure without an error', { calls: [JOB], listed: {}, problems: [PROBLEM] }, /without an error/],
  ['a failure that is no problem', { calls: [JOB], listed: { error: 'no' } }, /no problem reports/],
  ['work that stays pending', { calls: [JOB], listed: { state: 'pending' }, isRepaired: true }, /still pending/],
  [
    'a failure that outlasts its redrive',
    { calls: [JOB], listed: { error: OUTAGE }, problems: [PROBLEM], isRepaired: true },
    /not repaired/,
  ],
  [
    'a signal that is received twice',
    {
      calls: [{ kind: 'item', id: 'a' }],
      effects: [
        ['t1', 'first'],
        ['t1', 'second'],
      ],
    },
    /2 times/,
  ],
  ['the loss of the last debounced job', { calls: [DEBOUNCED, DEBOUNCED], effects: [['t1']] }, /t2 has vanished/],
  ["`whenUsed: 'ignore'` for an unused ID", { calls: [{ ...START, ignoresUsed: true }] }, /t1 has vanished/],
  [
    '`ifRunning` for a run that is waiting',
    { calls: [START, { kind: 'signal', id: 'a', ifRunning: true, via: BY_TRIGGER }], effects: [['t1']], run: WAITING },
    /t2 has vanished/,
  ],
  [
    'a cancellation that a waiting run has missed',
    { calls: [START, { kind: 'cancel', id: 'a', via: BY_TRIGGER }], effects: [['t1']], run: WAITING },
    /t2 has vanished/,
  ],
])('the checker reports %s', (_, scene, fault) => {
  expect(faultsOf(scene)).toEqual([expect.stringMatching(fault)]);
});

test.each<[string, Scene]>([
  ['a repeat with the same idempotency key', { calls: [JOB], effects: [['t1'], ['t1']] }],
  ['a dead letter that a problem reports', { calls: [JOB], listed: { error: 'no' }, problems: [PROBLEM] }],
  ['a debounced job that a later one has replaced', { calls: [DEBOUNCED, DEBOUNCED], effects: [['t2']] }],
])('the checker accepts %s', (_, scene) => {
  expect(faultsOf(scene)).toEqual([]);
});
