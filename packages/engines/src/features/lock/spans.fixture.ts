/**
 * Simulates processes that repeatedly hold a lock under faults, and checks the spans in which each believed that it
 * did.
 */
import type { Env } from '@quorate/env';
import { expect } from 'vitest';
import { troubledWorld } from '../../backends/memory/faulty-world.fixture.ts';
import type { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import type { LockHandle } from './lock-handle.ts';

const OPTIONS = { ttlMs: 1000 };

/** `from` and `to` are positions in the global order of events. */
interface Span {
  readonly role: string;
  readonly token: bigint;
  readonly from: number;
  readonly to: number;
}

type Role = (shared: Coordinator, work: (held: LockHandle) => Promise<void>) => Promise<unknown>;

/** Every process plays every role concurrently. Throws unless each of them succeeds again after the faults. */
async function spansOf(seed: bigint, roles: Readonly<Record<string, Role>>): Promise<Span[]> {
  const spans = new Map<number, Span>();
  const recovered = new Set<string>();
  const all = 3 * Object.keys(roles).length;
  let events = 0;
  let isCalm = false;
  const hold = async (env: Env, role: string, { token, signal }: LockHandle): Promise<void> => {
    const from = ++events;
    // A moment counts only once the signal has outlived it, because timers that fell due during a pause fire in a
    // burst, including the lease's expiry.
    for (let i = 0, to = from; i < 4; i++, to = ++events) {
      await sleep(env, 1 + env.random.stream('work').below(300));
      if (signal.aborted) return;
      spans.set(from, { role, token, from, to });
    }
  };
  const play = async (shared: Coordinator, env: Env, name: string, role: string): Promise<void> => {
    for (;;) {
      try {
        await roles[role]!(shared, (held) => hold(env, role, held));
        if (isCalm) recovered.add(`${name} ${role}`);
      } catch (error) {
        if (!(error instanceof EngineError && error.retryable)) throw error;
      }
      await sleep(env, env.random.stream('work').below(500));
    }
  };
  await troubledWorld({
    seed,
    troubleMs: 20_000,
    main: (shared, env, name) => Promise.all(Object.keys(roles).map((role) => play(shared, env, name, role))),
    until: () => {
      isCalm = true;
      return recovered.size === all;
    },
  });
  expect(recovered.size, `seed ${seed}: roles that succeeded after the faults`).toBe(all);
  return [...spans.values()].sort((a, b) => a.from - b.from);
}

/** For the start of each span, the spans that were active then. */
const crowdsOf = (spans: readonly Span[]): Span[][] =>
  spans.map(({ from: at }) => spans.filter(({ from, to }) => from <= at && at <= to));

const mostOf = (crowds: readonly Span[][]): number => Math.max(...crowds.map(({ length }) => length));

function expectGrowing(seed: bigint, spans: readonly Span[]): void {
  const stale = spans.filter(({ token }, i) => token <= (spans[i - 1]?.token ?? 0n));
  expect(stale, `seed ${seed}: tokens that did not increase`).toEqual([]);
}

/** Checks that there are never more holders than permits. Returns the maximum. */
export async function semaphoreUnderFaults(seed: bigint): Promise<number> {
  const kept = new WeakMap<Coordinator, ReturnType<Coordinator['semaphore']>>();
  const role: Role = (shared, work) => {
    if (!kept.has(shared)) kept.set(shared, shared.semaphore('x', { ...OPTIONS, size: 2 }));
    return kept.get(shared)!.run(work);
  };
  const most = mostOf(crowdsOf(await spansOf(seed, { one: role, another: role })));
  expect(most, `seed ${seed}: holders at a time`).toBeLessThanOrEqual(2);
  return most;
}

/**
 * Checks that a writer is alone and has a greater token than the previous one. Returns the maximum number of readers.
 */
export async function readWriteLockUnderFaults(seed: bigint): Promise<number> {
  const options = { ...OPTIONS, readersMax: 2 };
  const spans = await spansOf(seed, {
    read: (shared, work) => shared.readWriteLock('x', options).read.run(work),
    write: (shared, work) => shared.readWriteLock('x', options).write.run(work),
  });
  const crowds = crowdsOf(spans);
  const isWriter = ({ role }: Span): boolean => role === 'write';
  expect(mostOf(crowds.filter((crowd) => crowd.some(isWriter))), `seed ${seed}: holders while one writes`).toBe(1);
  expectGrowing(seed, spans.filter(isWriter));
  return mostOf(crowds);
}

/** Checks that there is one leader at a time, each in a later term. Returns the number of terms. */
export async function electionUnderFaults(seed: bigint): Promise<number> {
  const spans = await spansOf(seed, { lead: (shared, work) => shared.election('x', OPTIONS).run(work) });
  expect(mostOf(crowdsOf(spans)), `seed ${seed}: leaders at a time`).toBe(1);
  expectGrowing(seed, spans);
  return spans.length;
}
