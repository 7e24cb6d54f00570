import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../async/time.ts';
import { Suspects } from './suspects.ts';

test('work with one crash is no suspect, and does not wait', () =>
  simulated(async (_, env) => {
    const suspects = Suspects.of(env);
    using _turn = suspects.tryEnter(2);
    expect(await suspects.enter(1)).toBeUndefined();
  }));

test.each([
  [2, 60_000],
  [3, 240_000],
  [50, 3_600_000],
])('a suspect with %i crashes that never ends keeps the next one waiting for %i ms', (crashes, waitMs) =>
  simulated(async (_, env) => {
    const [suspects, startedAt] = [Suspects.of(env), env.clock.monotonic()];
    const first = await suspects.enter(crashes);
    using _second = await suspects.enter(2);
    expect(env.clock.monotonic() - startedAt).toBeCloseTo(waitMs, -2);
    first![Symbol.dispose]();
    expect(suspects.admitsClaim()).toBe(false);
  }),
);

test('a waiter that is cancelled leaves no turn behind', () =>
  simulated(async (_, env) => {
    const [suspects, cancel] = [Suspects.of(env), new AbortController()];
    const first = suspects.tryEnter(2)!;
    const second = suspects.enter(2, cancel.signal);
    await sleep(env, 10);
    cancel.abort();
    first[Symbol.dispose]();
    expect({ second: await second, isFree: suspects.admitsClaim() }).toEqual({ second: undefined, isFree: true });
  }));
