import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../async/time.ts';
import { Suspects } from './suspects.ts';

const TTL_MS = 10_000;
const ignore = () => {};
const TRIAL = { ttlMs: TTL_MS, isLastChance: false, signals: [] };

test('work with one crash is no suspect, and does not wait', () =>
  simulated(async (_, env) => {
    const suspects = Suspects.of(env);
    using _turn = suspects.tryEnter(2, 1000, ignore);
    expect(suspects.tryEnter(1, 1000, ignore)).toBeDefined();
  }));

test('a last attempt that never ends keeps the next one waiting for ten minutes and one ttlMs', () =>
  simulated(async (_, env) => {
    const suspects = Suspects.of(env);
    const first = await suspects.enter(2, TTL_MS);
    const startedAt = env.clock.monotonic();
    using _second = await suspects.enter(2, TTL_MS);
    expect(env.clock.monotonic() - startedAt).toBeCloseTo(600_000 + TTL_MS, -2);
    first![Symbol.dispose]();
    expect(suspects.isFree).toBe(false);
  }));

test('a last attempt lets suspects go first whose claims expire a little later', () =>
  simulated(async (_, env) => {
    const suspects = Suspects.of(env);
    const last = suspects.enter(2, TTL_MS);
    await sleep(env, TTL_MS / 3);
    const other = suspects.tryEnter(2, TTL_MS, ignore);
    expect(other).toBeDefined();
    other![Symbol.dispose]();
    using turn = await last;
    expect(turn).toBeDefined();
  }));

test('a waiter that is cancelled leaves no turn behind', () =>
  simulated(async (_, env) => {
    const [suspects, cancel] = [Suspects.of(env), new AbortController()];
    const first = suspects.tryEnter(2, 1000, ignore)!;
    const second = suspects.enter(2, TTL_MS, cancel.signal);
    await sleep(env, 10);
    cancel.abort();
    first[Symbol.dispose]();
    expect({ second: await second, isFree: suspects.isFree }).toEqual({ second: undefined, isFree: true });
  }));

test('an isolated suspect starts when other work has ended, and new work waits for it', () =>
  simulated(async (_, env) => {
    const [suspects, events] = [Suspects.of(env), [] as string[]];
    const run = async (name: string, crashes: number) => {
      using _turn = await (crashes === 0 ? suspects.enter(0, TTL_MS) : suspects.isolate(TRIAL));
      events.push(`${name} starts`);
      await sleep(env, 1000);
      events.push(`${name} ends`);
    };
    await Promise.all([run('old', 0), run('suspect', 2), run('new', 0)]);
    expect(events).toEqual(['old starts', 'old ends', 'suspect starts', 'suspect ends', 'new starts', 'new ends']);
  }));

test('work that ignores its interruption delays a suspect by one ttlMs, and new work waits for three in all', () =>
  simulated(async (_, env) => {
    const [suspects, startedAt, interrupt] = [Suspects.of(env), env.clock.monotonic(), vi.fn()];
    using _listener = suspects.onIsolation(interrupt);
    using _endless = await suspects.enter(0, TTL_MS);
    const [isolated, admitted] = [suspects.isolate(TRIAL), suspects.enter(0, TTL_MS)];
    using turn = await isolated;
    const suspect = { afterMs: env.clock.monotonic() - startedAt, isAlone: turn!.isolation.isAlone };
    using _other = await admitted;
    expect({ suspect, otherAfterMs: env.clock.monotonic() - startedAt, calls: interrupt.mock.calls.length }).toEqual({
      suspect: { afterMs: expect.closeTo(TTL_MS, -2), isAlone: false },
      otherAfterMs: expect.closeTo(3 * TTL_MS, -2),
      calls: 1,
    });
  }));

test('the next isolation waits for as long as the last one has held work back', () =>
  simulated(async (_, env) => {
    const suspects = Suspects.of(env);
    const first = await suspects.isolate(TRIAL);
    suspects.tryEnter(0, TTL_MS, ignore);
    await sleep(env, 7000);
    first![Symbol.dispose]();
    const endedAt = env.clock.monotonic();
    using _second = await suspects.isolate(TRIAL);
    expect(env.clock.monotonic() - endedAt).toBeCloseTo(7000, -2);
  }));

test.each([
  [2, 200],
  [3, 3000],
])('a suspect with %i crashes and a ttlMs of 1000 keeps the next one waiting for %i ms', (crashes, waitMs) =>
  simulated(async (_, env) => {
    const suspects = Suspects.of(env);
    using _endless = suspects.tryEnter(crashes, 1000, ignore);
    await sleep(env, waitMs - 50);
    const wasFree = suspects.isFree;
    await sleep(env, 100);
    expect({ wasFree, isFree: suspects.isFree }).toEqual({ wasFree: false, isFree: true });
  }),
);
