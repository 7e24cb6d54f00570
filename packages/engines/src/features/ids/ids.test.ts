import type { Env } from '@quorate/env';
import { Instant, WallTime } from '@quorate/patterns/base';
import { World } from '@quorate/sim/world';
import { describe, expect, test, vi } from 'vitest';
import { MemoryBackend, memory } from '../../backends/memory/index.ts';
import { PortLink } from '../../conformance/index.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { idsInTrouble } from './twins.fixture.ts';

/** Processes around one engine, simulated in one. */
async function simulated(
  run: (env: Env, open: () => { shared: Coordinator; link: PortLink }) => Promise<void>,
): Promise<void> {
  const world = new World({ seed: 1n });
  const node = world.node('a');
  node.start(() => {});
  const called = node.call(async (env) => {
    const engine = new MemoryBackend(env);
    await run(env, () => {
      const link = new PortLink();
      return { link, shared: new Coordinator(link.before<never>(engine), env) };
    });
  });
  await world.settle(called, 3_600_000);
}

const codeOf = (call: () => unknown): string => {
  try {
    call();
    return 'none';
  } catch (error) {
    return error instanceof EngineError ? error.code : String(error);
  }
};

describe('ids', () => {
  test('close() waits for a number that is being given back', () =>
    simulated(async (env) => {
      const engine = new MemoryBackend(env);
      const release = engine.leases.release.bind(engine.leases);
      engine.leases.release = (...asked) => sleep(env, 100).then(() => release(...asked));
      const shared = new Coordinator(engine, env);
      void (await shared.ids('orders', { processesMax: 1 })).close();
      await shared.close();
      await using next = await new Coordinator(engine, env).lock('ids/orders/0').tryAcquire();
      expect(next).toBeDefined();
    }));

  test('of one process grow, and have its number in them', () =>
    simulated(async (_env, open) => {
      await using ids = await open().shared.ids('orders');
      const made = Array.from({ length: 10_000 }, () => BigInt(ids.next()));
      expect(made.every((id, at) => at === 0 || id > made[at - 1]!)).toBe(true);
      expect(Number((made[0]! >> 12n) & 1023n)).toBe(ids.worker);
    }));

  test('come in real time too, in which no two looks at the clock are the same', async () => {
    await using ids = await memory().ids('x');
    expect(ids.next()).toMatch(/^\d{17,20}$/);
  });

  test('come from as many processes at a time as there are numbers, and the next one waits for one of these to end', () =>
    simulated(async (env, open) => {
      const options = { processesMax: 2, ttlMs: 1000 };
      const [first, second] = await Promise.all([open().shared.ids('x', options), open().shared.ids('x', options)]);
      expect([first!.worker, second!.worker].sort()).toEqual([0, 1]);
      let third: string | undefined;
      const later = open()
        .shared.ids('x', options)
        .then((ids) => {
          third = ids.next();
          return ids;
        });
      await sleep(env, 5000);
      expect(third).toBeUndefined();
      const last = BigInt(first!.next());
      await first!.close();
      await later;
      expect(BigInt(third!)).toBeGreaterThan(last);
      expect(codeOf(() => first!.next())).toBe('closed');
    }));

  test('are no longer made when the engine has been away for too long, and again with another number once it is back', () =>
    simulated(async (env, open) => {
      const { shared, link } = open();
      const ids = await shared.ids('x', { ttlMs: 1000 });
      const before = BigInt(ids.next());
      link.set('hold');
      await sleep(env, 500);
      expect(codeOf(() => ids.next())).toBe('none');
      await sleep(env, 500);
      expect(codeOf(() => ids.next())).toBe('unavailable');
      expect(() => ids.next()).toThrow(/has no new one yet: ./);
      link.set('pass');
      await sleep(env, 3000);
      expect(BigInt(ids.next())).toBeGreaterThan(before);
    }));

  test('go on when the clock is put right, and at once when the engine is back', () =>
    simulated(async (env, open) => {
      const { shared, link } = open();
      let aheadMs = 0;
      const clock = { monotonic: () => env.clock.monotonic(), wall: () => WallTime.of(env.clock.wall() + aheadMs) };
      const ids = await new Coordinator(shared.backend, { ...env, clock }).ids('x');
      const before = BigInt(ids.next());
      aheadMs = 3_600_000;
      expect(BigInt(ids.next())).toBeGreaterThan(before);
      link.set('cut');
      await sleep(env, 60_000);
      expect(codeOf(() => ids.next())).toBe('unavailable');
      link.set('pass');
      await sleep(env, 1100);
      expect(codeOf(() => ids.next())).toBe('none');
    }));

  test.each([0, Date.UTC(2100, 0)])(
    'are made under a clock that shows %d, and by whoever has the number next',
    (wall) =>
      simulated(async (env, open) => {
        const { shared } = open();
        const clock = { monotonic: () => env.clock.monotonic(), wall: () => WallTime.of(wall) };
        const first = await new Coordinator(shared.backend, { ...env, clock }).ids('x', { processesMax: 1 });
        const before = BigInt(first.next());
        await first.close();
        const next = await shared.ids('x', { processesMax: 1 });
        expect(BigInt(next.next())).toBeGreaterThan(before);
      }),
  );

  test('can be made to the end of the lease while everything is being closed', () =>
    simulated(async (env, open) => {
      const { shared } = open();
      const ids = await shared.ids('x', { ttlMs: 1000 });
      await shared.close();
      expect(codeOf(() => ids.next())).toBe('none');
      await sleep(env, 1000);
      expect(codeOf(() => ids.next())).toBe('unavailable');
    }));

  test('options that mean nothing are refused', () =>
    simulated(async (_env, open) => {
      const { shared } = open();
      for (const options of [
        { processesMax: 0 },
        { processesMax: 1025 },
        { ttlMs: 1 },
        { ttlMs: Number.NaN },
        { workers: 2 },
      ])
        await expect(shared.ids('x', options)).rejects.toMatchObject({ code: 'invalid-argument' });
    }));
});

test('whatever stands still, breaks, dies or has the wrong time: no id is made twice', async () => {
  let count = 0;
  for (let seed = 1n; seed <= 20n; seed++) count += await idsInTrouble(seed);
  expect(count).toBeGreaterThan(20 * 500);
});

test('ids go on after the clock was put forward, before the engine is asked again', async () => {
  const world = new World({ seed: 1n });
  const node = world.node('a');
  node.start(() => {});
  const made = node.call(async (env) => {
    const ids = await memory(env).ids('orders');
    node.clock.jump(60_000);
    return new Set(Array.from({ length: 20_000 }, () => ids.next())).size;
  });
  expect(await world.settle(made, 60_000)).toBe(20_000);
});

test('a number that runs out within a call is unavailable', () =>
  simulated(async ({ clock }, open) => {
    const ids = await open().shared.ids('orders');
    const now = clock.monotonic();
    using _ = vi.spyOn(clock, 'monotonic').mockReturnValueOnce(now).mockReturnValue(Instant.add(now, 3_600_000));
    expect(codeOf(() => ids.next())).toBe('unavailable');
  }));
