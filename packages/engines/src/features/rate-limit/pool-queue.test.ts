import type { Env } from '@quorate/env';
import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import type { MemoryBackend } from '../../backends/memory/index.ts';
import { metered } from '../../backends/sql/pool.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';

/** A pool that answers a hundred a second, from `freeAt` on, and sends all that it is given. */
function pooled(env: Env, engine: MemoryBackend) {
  const pool = {
    freeAt: 0,
    eachMs: 10,
    wayMs: 0,
    sent: 0,
    longestMs: 0,
    statements: 1,
    onAnswer() {},
    ...metered({}, async () => {}).pool,
  };
  const consume = engine.meters.consumeWithin!.bind(engine.meters);
  Object.assign(engine.meters, { pool }).consumeWithin = async (...all) => {
    pool.sent += 1;
    for (let i = 0; i < pool.statements; i++) {
      const now = env.clock.monotonic();
      pool.freeAt = Math.max(pool.freeAt, now) + pool.eachMs;
      pool.longestMs = Math.max(pool.longestMs, pool.freeAt - now);
      await sleep(env, pool.freeAt - now + pool.wayMs);
      pool.onAnswer();
    }
    return consume(...all);
  };
  const tenants = Array.from({ length: 20 }, () => new Coordinator(engine, env));
  let names = 0;
  /** How many of calls for different customers ended in which way. */
  async function calls(count: number, apartMs: number, timeoutMs?: number): Promise<Record<string, number>> {
    const ends: Promise<string>[] = [];
    for (let i = 0; i < count; i++) {
      const trying = tenants[i % 20]!.limit(`customer ${names++}`, {
        max: 1,
        windowMs: 3_600_000,
        timeoutMs,
      }).tryAcquire();
      ends.push(
        trying.then(
          ({ taken }) => (taken ? 'taken' : 'refused'),
          ({ outcome }) => outcome,
        ),
      );
      if (apartMs > 0) await sleep(env, apartMs);
    }
    const counts: Record<string, number> = {};
    for (const end of await Promise.all(ends)) counts[end] = (counts[end] ?? 0) + 1;
    return counts;
  }
  return { pool, calls };
}

test('at twice what a pool carries, it serves what it can and keeps nobody else waiting for long', () =>
  simulated(async (_, env, engine) => {
    const { pool, calls } = pooled(env, engine);
    const ends = await calls(6000, 5);
    expect(ends['taken']).toBeGreaterThan(3000);
    expect(ends['not-applied']).toBe(6000 - pool.sent);
    expect(pool.longestMs).toBeLessThan(800);
  }));

test('a burst passes if it fits into timeoutMs, and ends then if not', () =>
  simulated(async (_, env, engine) => {
    const { calls } = pooled(env, engine);
    expect(await calls(490, 0)).toEqual({ taken: 490 });
    const began = env.clock.monotonic();
    expect((await calls(2000, 0))['not-applied']).toBeGreaterThan(1350);
    expect(env.clock.monotonic() - began).toBeLessThan(5100);
  }));

test('few questions pile up in a silence, and all pass afterwards', () =>
  simulated(async (_, env, engine) => {
    const { pool, calls } = pooled(env, engine);
    pool.freeAt = env.clock.monotonic() + 25_000;
    await calls(1000, 20);
    expect(pool.sent).toBeLessThanOrEqual(200);
    await sleep(env, pool.freeAt - env.clock.monotonic());
    expect(await calls(500, 20)).toEqual({ taken: 500 });
  }));

test('a long way to the server is no overload', () =>
  simulated(async (_, env, engine) => {
    const { pool, calls } = pooled(env, engine);
    pool.wayMs = 550;
    expect(await calls(3000, 12)).toEqual({ taken: 3000 });
  }));

test('short time limits fill no pool', () =>
  simulated(async (_, env, engine) => {
    const { pool, calls } = pooled(env, engine);
    await calls(3000, 2, 100);
    expect(pool.longestMs).toBeLessThan(800);
  }));

test('new names, which take four statements, are served in an overload, too', () =>
  simulated(async (_, env, engine) => {
    const { pool, calls } = pooled(env, engine);
    pool.statements = 4;
    expect((await calls(3000, 20))['taken']).toBeGreaterThan(1400);
  }));

test('new names all pass on a pool where each statement waits for half a second', () =>
  simulated(async (_, env, engine) => {
    const { pool, calls } = pooled(env, engine);
    Object.assign(pool, { statements: 4, wayMs: 500 });
    expect(await calls(1500, 42)).toEqual({ taken: 1500 });
  }));

test('a silence below timeoutMs fails nobody', () =>
  simulated(async (_, env, engine) => {
    const { pool, calls } = pooled(env, engine);
    pool.freeAt = env.clock.monotonic() + 4000;
    expect(await calls(1000, 14)).toEqual({ taken: 1000 });
  }));

test.each([0, 170, 420])('a burst of new names passes behind other work, begun at %i ms', (beganMs) =>
  simulated(async (_, env, engine) => {
    const { pool, calls } = pooled(env, engine);
    Object.assign(pool, { statements: 4, eachMs: 5, wayMs: 650 });
    await sleep(env, beganMs);
    expect(await calls(100, 0)).toEqual({ taken: 100 });
  }),
);

test('little piles up in a pool that suddenly becomes slow', () =>
  simulated(async (_, env, engine) => {
    const { pool, calls } = pooled(env, engine);
    pool.eachMs = 0.5;
    await calls(2000, 1);
    pool.eachMs = 20;
    await calls(2000, 1);
    expect(pool.longestMs).toBeLessThan(3500);
  }));

test('a quick pool is given no more of a batch than a slow one could bear', () =>
  simulated(async (_, env, engine) => {
    const { pool, calls } = pooled(env, engine);
    pool.eachMs = 1;
    const batch = calls(3000, 0);
    await sleep(env, 1000);
    expect(pool.longestMs).toBeLessThanOrEqual(161 * pool.eachMs);
    expect(await batch).toEqual({ taken: 3000 });
  }));

test('limits may have half of a queue that is long with other work', () => {
  const clients = [{ waitingCount: 1000 }, { pool: { _connectionQueue: { length: 1000 } } }, { waitingCount: 150 }];
  expect(clients.map((client) => metered(client, async () => {}).pool.maxInFlight!())).toEqual([500, 500, 160]);
});

test('prepared statements may fill the pipelines of postgres.js', () => {
  const most = (prepares: boolean): number =>
    metered({ options: { max: 4, max_pipeline: 100 } }, async () => {}, prepares).pool.maxInFlight!();
  expect([most(true), most(false)]).toEqual([400, 64]);
});
