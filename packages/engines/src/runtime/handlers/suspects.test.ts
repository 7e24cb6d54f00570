import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../async/time.ts';
import { Suspects } from './suspects.ts';

const ignore = () => {};

test('work with one crash is no suspect, and does not wait', () =>
  simulated(async (_, env) => {
    const suspects = Suspects.of(env);
    using _turn = suspects.tryEnter(2, 1000, ignore);
    expect(suspects.tryEnter(1, 1000, ignore)).toBeDefined();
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
    expect(suspects.isFree).toBe(false);
  }),
);

test('a waiter that is cancelled leaves no turn behind', () =>
  simulated(async (_, env) => {
    const [suspects, cancel] = [Suspects.of(env), new AbortController()];
    const first = suspects.tryEnter(2, 1000, ignore)!;
    const second = suspects.enter(2, cancel.signal);
    await sleep(env, 10);
    cancel.abort();
    first[Symbol.dispose]();
    expect({ second: await second, isFree: suspects.isFree }).toEqual({ second: undefined, isFree: true });
  }));

test('an isolated suspect starts when other work has ended, and new work waits for it', () =>
  simulated(async (_, env) => {
    const [suspects, events] = [Suspects.of(env), [] as string[]];
    const run = async (name: string, crashes: number) => {
      using _turn = await suspects.enter(crashes);
      events.push(`${name} starts`);
      await sleep(env, 1000);
      events.push(`${name} ends`);
    };
    await Promise.all([run('old', 0), run('suspect', 2), run('new', 0)]);
    expect(events).toEqual(['old starts', 'old ends', 'suspect starts', 'suspect ends', 'new starts', 'new ends']);
  }));

test('work that never ends delays a suspect by 30 seconds, and the suspect delays new work by another 30', () =>
  simulated(async (_, env) => {
    const [suspects, startedAt] = [Suspects.of(env), env.clock.monotonic()];
    using _endless = await suspects.enter(0);
    using turn = suspects.tryIsolate(4, 0, ignore)!;
    const admitted = suspects.enter(0);
    await turn.isolation.ready;
    const suspect = { afterMs: env.clock.monotonic() - startedAt, isAlone: turn.isolation.isAlone };
    using _other = await admitted;
    expect({ suspect, otherAfterMs: env.clock.monotonic() - startedAt }).toEqual({
      suspect: { afterMs: expect.closeTo(30_000, -2), isAlone: false },
      otherAfterMs: expect.closeTo(60_000, -2),
    });
  }));

test('a suspect that is not isolated keeps the next one waiting for three times its ttlMs', () =>
  simulated(async (_, env) => {
    const suspects = Suspects.of(env);
    using _endless = suspects.tryEnter(3, 1000, ignore);
    await sleep(env, 2900);
    const wasFree = suspects.isFree;
    await sleep(env, 200);
    expect({ wasFree, isFree: suspects.isFree }).toEqual({ wasFree: false, isFree: true });
  }));
