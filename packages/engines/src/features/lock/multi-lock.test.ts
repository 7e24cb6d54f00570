import { World } from '@quorate/sim/world';
import { describe, expect, test } from 'vitest';
import { MemoryBackend } from '../../backends/memory/index.ts';
import { Coordinator } from '../../coordinator.ts';
import { type EngineEnv, sleep } from '../../runtime/async/time.ts';

/** Simulates two processes on one backend, without network delay. */
async function simulated(work: (shared: readonly Coordinator[], env: EngineEnv) => Promise<void>): Promise<void> {
  const world = new World({ seed: 1n });
  const node = world.node('a');
  node.start(() => {});
  const run = node.call(async (env) => {
    const engine = new MemoryBackend(env);
    await work([new Coordinator(engine, env), new Coordinator(engine, env)], env);
  });
  await world.settle(run, 600_000);
}

describe('the locks of lockAll', () => {
  test('have one holder at a time and never deadlock, in any order of names', () =>
    simulated(async ([first, second], env) => {
      const busy = new Set<string>();
      let runs = 0;
      const transfer = (shared: Coordinator, from: string, to: string): Promise<void> =>
        shared.lockAll([from, to]).run(async ({ each }) => {
          expect(each.map(({ name }) => name)).toEqual([...new Set([from, to])].sort());
          for (const { name } of each) expect(busy.has(name)).toBe(false);
          for (const { name } of each) busy.add(name);
          await sleep(env, 10);
          busy.clear();
          runs += 1;
        });
      const pairs = [['ann', 'bob'] as const, ['bob', 'ann'] as const, ['ann', 'ann'] as const];
      const all = pairs.flatMap(([from, to]) => [transfer(first!, from, to), transfer(second!, from, to)]);
      await Promise.all([...all, ...all.map((_, i) => transfer([first!, second!][i % 2]!, 'bob', 'ann'))]);
      expect(runs).toBe(12);
    }));

  test('are not attributed to another process while they pass between callers in this one', () =>
    simulated(async ([first]) => {
      const both = first!.lockAll(['ann', 'bob']);
      const taking = both.acquire();
      await expect(both.acquire({ waitMaxMs: 1000 })).rejects.toThrow(
        'other callers in this process were ahead in the queue',
      );
      await (await taking).release();
    }));

  test('are all released if the caller stops waiting for one', () =>
    simulated(async ([first, second]) => {
      const held = await second!.lock('bob').acquire();
      const both = first!.lockAll(['bob', 'ann']);
      const refusal = { code: 'timed-out', message: expect.stringContaining('another process holds it') };
      await expect(both.acquire({ waitMaxMs: 1000 })).rejects.toMatchObject(refusal);
      expect(await second!.lock('ann').run(() => 'free')).toBe('free');
      await held.release();
      await using joint = await both.acquire();
      expect(await second!.lock('ann').tryAcquire()).toBeUndefined();
      expect(joint.signal.aborted).toBe(false);
    }));

  test('abort the signal when one is lost, and are acquired again if that happens before all are held', () =>
    simulated(async ([first, second], env) => {
      const { leases } = first!.backend;
      const lose = async (name: string): Promise<void> => {
        const { token } = (await leases.held(name))[0]!;
        await leases.renew(name, token, 1);
      };
      const bob = await second!.lock('bob').acquire();
      const waiting = first!.lockAll(['ann', 'bob']).acquire();
      await sleep(env, 100);
      await lose('ann');
      await sleep(env, 8000);
      const ann = await second!.lock('ann').acquire();
      await bob.release();
      await sleep(env, 1000);
      await ann.release();
      const joint = await waiting;
      expect(joint.each.map(({ signal }) => signal.aborted)).toEqual([false, false]);
      await lose('bob');
      await sleep(env, 8000);
      expect(joint.signal.reason).toMatchObject({ code: 'lease-lost' });
      await joint.release();
      expect(await second!.lockAll(['ann', 'bob']).run(() => 'free')).toBe('free');
    }));

  test('are refused immediately when nested in one of them, even if another is held by a waiter for that one', () =>
    simulated(async ([first, second], env) => {
      let other: Promise<string> | undefined;
      const within = first!.lock('bob').run(async () => {
        other = second!.lockAll(['ann', 'bob']).run(() => 'done');
        await sleep(env, 100);
        return first!.lockAll(['ann', 'bob']).acquire({ waitMaxMs: 60_000 });
      });
      await expect(within).rejects.toThrow('this code already holds the lock bob');
      expect(await other).toBe('done');
    }));

  test('are refused when nested in themselves, and without names', () =>
    simulated(async ([shared]) => {
      const both = shared!.lockAll(['ann', 'bob']);
      const within = both.run(() => shared!.lock('bob').acquire());
      await expect(within).rejects.toThrow('this code already holds the lock bob');
      expect(() => shared!.lockAll([])).toThrow('names must be a non-empty array, not an empty one');
      expect(() => shared!.lockAll('ann' as never)).toThrow("names must be a non-empty array, not 'ann'");
      expect(() => shared!.lockAll(new Array<string>(1))).toThrow('name must be a string, not undefined');
    }));
});
