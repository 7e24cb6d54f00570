import { describe, expect, test } from 'vitest';
import { RangeState } from '../machine/range-state.ts';
import { transfer } from '../machine/transfers.ts';
import { commit, prepare, settle } from '../machine/two-phase-commit.ts';
import { VersionStore } from '../machine/version-store.ts';
import { KEY_END, keyOfHex, NO_KEYS, type Span } from '../protocol/spans.ts';
import type { Transaction } from '../protocol/transactions.ts';
import { Salvage } from './salvage.ts';

const [LOW, HIGH] = [
  { start: '', end: 'm' },
  { start: 'm', end: KEY_END },
];
const id = { client: 'c', sequence: 1, birth: 10 };
const stamp = { timestamp: 20, position: 0 };

const versionOf = (value: number) => ({
  timestamp: value,
  position: 0,
  encoding: 3,
  data: Uint8Array.of(value),
  expireAtMs: 0,
});

/** Each value is also the timestamp of its write. */
function range(span: Span, values: Record<string, number> = {}): RangeState {
  const state = new RangeState(span, new VersionStore());
  for (const [key, value] of Object.entries(values)) state.versions.add(key, versionOf(value));
  state.safeTime = Math.max(0, ...Object.values(values));
  return state;
}

const setting = (key: string): Transaction => ({
  readAt: 0,
  reads: [],
  checks: [],
  mutations: [{ kind: 'set', start: key, end: '', encoding: 3, data: Uint8Array.of(20), expireAtMs: 0 }],
});

async function salvaged(...states: RangeState[]) {
  const salvage = new Salvage(states.map((state) => ({ state, isDamaged: false })));
  const values: Record<string, number> = {};
  for await (const page of salvage.pages()) for (const { key, version } of page) values[key] = version.data[0]!;
  const { spans, inconsistentKeys, finished, aborted } = salvage.report;
  const labels = spans.map(({ start, state }) => `${keyOfHex(start)}:${state}`);
  return { values, spans: labels, inconsistent: inconsistentKeys.map(keyOfHex), finished, aborted };
}

describe('a transaction across two ranges', () => {
  const [home, other] = [() => range(LOW, { a: 1 }), () => range(HIGH, { z: 1 })];
  const committed = (state = home()): RangeState => {
    commit(state, { kind: 'commit', id, settledBelow: 0, anchor: 'a', part: setting('a'), participants: ['z'] }, stamp);
    return state;
  };
  const prepared = (state = other()): RangeState => {
    prepare(state, { kind: 'prepare', id, anchor: 'a', part: setting('z') });
    return state;
  };

  test('is finished if its commit has survived', async () => {
    expect(await salvaged(committed(), prepared())).toMatchObject({
      values: { a: 20, z: 20 },
      inconsistent: [],
      finished: 1,
    });
  });

  test('is aborted if its abort has survived', async () => {
    const state = home();
    settle(state, { kind: 'settle', id, anchor: 'a' });
    expect(await salvaged(state, prepared())).toMatchObject({ values: { a: 1, z: 1 }, inconsistent: [], aborted: 1 });
  });

  test('is aborted, and its keys are named, if its home is lost', async () => {
    expect(await salvaged(prepared())).toEqual({
      values: { z: 1 },
      spans: [':lost', 'm:kept'],
      inconsistent: ['z'],
      finished: 0,
      aborted: 1,
    });
  });

  test('has its keys named if a participant never prepared it here', async () => {
    expect(await salvaged(committed(), other())).toMatchObject({ values: { a: 20, z: 1 }, inconsistent: ['a', 'z'] });
  });

  test('is not reported if the participant has moved past it', async () => {
    expect((await salvaged(committed(), range(HIGH, { z: 20 }))).inconsistent).toEqual([]);
  });
});

describe('an interrupted split', () => {
  const source = (phase: 'copying' | 'frozen'): RangeState => {
    const state = range({ start: '', end: KEY_END }, { a: 1, x: 1, z: 1 });
    transfer(state, { kind: 'begin-export', transfer: 5, span: HIGH });
    if (phase === 'frozen') transfer(state, { kind: 'freeze', transfer: 5 });
    return state;
  };

  test('takes the keys from the destination once that owns them, so that a deleted key does not return', async () => {
    const destination = range(NO_KEYS, { z: 7 });
    transfer(destination, { kind: 'end-import', transfer: 5, span: HIGH, ledger: destination.ledger });
    const { values, spans } = await salvaged(source('copying'), destination);
    expect({ values, spans }).toEqual({ values: { a: 1, z: 7 }, spans: [':kept', 'm:kept'] });
  });

  test('takes them from the source while that owns them', async () => {
    const { values, spans } = await salvaged(source('copying'), range(NO_KEYS, { x: 1 }));
    expect({ values, spans }).toEqual({ values: { a: 1, x: 1, z: 1 }, spans: [':kept'] });
  });

  test('merges both if neither owns them', async () => {
    const frozen = source('frozen');
    frozen.versions.remove('x');
    const { values, spans } = await salvaged(frozen, range(NO_KEYS, { x: 1 }));
    expect({ values, spans }).toEqual({ values: { a: 1, x: 1, z: 1 }, spans: [':kept', 'm:incomplete'] });
  });
});
