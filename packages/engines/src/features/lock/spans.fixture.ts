/** Processes in a troubled world that hold something again and again. What is judged is when they believed that they held it. */
import type { Env } from '@quorate/env';
import { expect } from 'vitest';
import { troubledWorld } from '../../backends/memory/troubled-world.fixture.ts';
import type { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import type { LockHandle } from './lock-handle.ts';

const OPTIONS = { ttlMs: 1000 };

/** `from`, `to`: in the order of all events. */
interface Span {
  readonly role: string;
  readonly token: bigint;
  readonly from: number;
  readonly to: number;
}

type Role = (shared: Coordinator, work: (held: LockHandle) => Promise<void>) => Promise<unknown>;

/** Each process plays each role, all at once. Throws unless each of these has its turn again after the troubles. */
async function spansOf(seed: bigint, roles: Readonly<Record<string, Role>>): Promise<Span[]> {
  const spans = new Map<number, Span>();
  const recovered = new Set<string>();
  const all = 3 * Object.keys(roles).length;
  let events = 0;
  let isCalm = false;
  const hold = async (env: Env, role: string, { token, signal }: LockHandle): Promise<void> => {
    const from = ++events;
    // A moment counts once the signal has outlived it: what was due while the process stood still comes in a burst, the end of the lease among it.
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
  expect(recovered.size, `seed ${seed}: who had a turn afterwards`).toBe(all);
  return [...spans.values()].sort((a, b) => a.from - b.from);
}

/** For the beginning of each span, all that held then. */
const crowdsOf = (spans: readonly Span[]): Span[][] =>
  spans.map(({ from: at }) => spans.filter(({ from, to }) => from <= at && at <= to));

const mostOf = (crowds: readonly Span[][]): number => Math.max(...crowds.map(({ length }) => length));

function expectGrowing(seed: bigint, spans: readonly Span[]): void {
  const stale = spans.filter(({ token }, i) => token <= (spans[i - 1]?.token ?? 0n));
  expect(stale, `seed ${seed}: tokens that did not grow`).toEqual([]);
}

/** Never more holders than permits. Gives the most that there were. */
export async function semaphoreInTrouble(seed: bigint): Promise<number> {
  const kept = new WeakMap<Coordinator, ReturnType<Coordinator['semaphore']>>();
  const role: Role = (shared, work) => {
    if (!kept.has(shared)) kept.set(shared, shared.semaphore('x', { ...OPTIONS, size: 2 }));
    return kept.get(shared)!.run(work);
  };
  const most = mostOf(crowdsOf(await spansOf(seed, { one: role, another: role })));
  expect(most, `seed ${seed}: holders at a time`).toBeLessThanOrEqual(2);
  return most;
}

/** A writer is alone, and has a larger token than the one before. Gives the most readers that there were. */
export async function readWriteLockInTrouble(seed: bigint): Promise<number> {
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

/** One leader at a time, each in a later term. Gives how many terms there were. */
export async function electionInTrouble(seed: bigint): Promise<number> {
  const spans = await spansOf(seed, { lead: (shared, work) => shared.election('x', OPTIONS).run(work) });
  expect(mostOf(crowdsOf(spans)), `seed ${seed}: leaders at a time`).toBe(1);
  expectGrowing(seed, spans);
  return spans.length;
}
