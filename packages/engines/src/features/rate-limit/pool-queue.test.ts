import type { Env } from '@quorate/env';
import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import type { MemoryBackend } from '../../backends/memory/index.ts';
import { metered } from '../../backends/sql/pool.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';

/** A pool that completes 100 statements per second from `freeAt` on, and never drops one. */
function pooled(env: Env, backend: MemoryBackend) {
  const pool = {
    freeAt: 0,
    eachMs: 10,
    latencyMs: 0,
    sent: 0,
    longestMs: 0,
    statements: 1,
    onAnswer() {},
    ...metered({}, async () => {}).pool,
  };
  const consume = backend.meters.consumeWithin.bind(backend.meters);
  Object.assign(backend.meters, { pool }).consumeWithin = async (...all) => {
    pool.sent += 1;
    for (let i = 0; i < pool.statements; i++) {
      const now = env.clock.monotonic();
      pool.freeAt = Math.max(pool.freeAt, now) + pool.eachMs;
      pool.longestMs = Math.max(pool.longestMs, pool.freeAt - now);
      await sleep(env, pool.freeAt - now + pool.latencyMs);
      pool.onAnswer();
    }
    return consume(...all);
  };
  const tenants = Array.from({ length: 20 }, () => new Coordinator(backend, env));
  let names = 0;
  /** Makes one call for each of `count` customers, and counts the results by kind. */
  async function calls(count: number, apartMs: number, timeoutMs?: number): Promise<Record<string, number>> {
    const results: Promise<string>[] = [];
    for (let i = 0; i < count; i++) {
      const trying = tenants[i % 20]!.limit(`customer ${names++}`, {
        max: 1,
        windowMs: 3_600_000,
        timeoutMs,
      }).tryAcquire();
      results.push(
        trying.then(
          ({ taken }) => (taken ? 'taken' : 'refused'),
          ({ outcome }) => outcome,
        ),
      );
      if (apartMs > 0) await sleep(env, apartMs);
    }
    const counts: Record<string, number> = {};
    for (const end of await Promise.all(results)) counts[end] = (counts[end] ?? 0) + 1;
    return counts;
  }
  return { pool, calls };
}

test("at twice the pool's throughput, it stays busy and its queue stays short", () =>
  simulated(async (_, env, backend) => {
    const { pool, calls } = pooled(env, backend);
    const results = await calls(6000, 5);
    expect(results['taken']).toBeGreaterThan(3000);
    expect(results['not-applied']).toBe(6000 - pool.sent);
    expect(pool.longestMs).toBeLessThan(800);
  }));

test('a burst is admitted if it fits into timeoutMs, and otherwise fails at that time', () =>
  simulated(async (_, env, backend) => {
    const { calls } = pooled(env, backend);
    expect(await calls(490, 0)).toEqual({ taken: 490 });
    const began = env.clock.monotonic();
    expect((await calls(2000, 0))['not-applied']).toBeGreaterThan(1350);
    expect(env.clock.monotonic() - began).toBeLessThan(5100);
  }));

test('few requests pile up while the server is silent, and all calls succeed afterwards', () =>
  simulated(async (_, env, backend) => {
    const { pool, calls } = pooled(env, backend);
    pool.freeAt = env.clock.monotonic() + 25_000;
    await calls(1000, 20);
    expect(pool.sent).toBeLessThanOrEqual(200);
    await sleep(env, pool.freeAt - env.clock.monotonic());
    expect(await calls(500, 20)).toEqual({ taken: 500 });
  }));

test('high latency alone is no overload', () =>
  simulated(async (_, env, backend) => {
    const { pool, calls } = pooled(env, backend);
    pool.latencyMs = 550;
    expect(await calls(3000, 12)).toEqual({ taken: 3000 });
  }));

test('calls with short timeouts do not fill the pool', () =>
  simulated(async (_, env, backend) => {
    const { pool, calls } = pooled(env, backend);
    await calls(3000, 2, 100);
    expect(pool.longestMs).toBeLessThan(800);
  }));

test('new names, which need four statements, are also served under overload', () =>
  simulated(async (_, env, backend) => {
    const { pool, calls } = pooled(env, backend);
    pool.statements = 4;
    expect((await calls(3000, 20))['taken']).toBeGreaterThan(1400);
  }));

test('new names are all admitted if each statement waits half a second', () =>
  simulated(async (_, env, backend) => {
    const { pool, calls } = pooled(env, backend);
    Object.assign(pool, { statements: 4, latencyMs: 500 });
    expect(await calls(1500, 42)).toEqual({ taken: 1500 });
  }));

test('a silence shorter than timeoutMs fails no call', () =>
  simulated(async (_, env, backend) => {
    const { pool, calls } = pooled(env, backend);
    pool.freeAt = env.clock.monotonic() + 4000;
    expect(await calls(1000, 14)).toEqual({ taken: 1000 });
  }));

test.each([0, 170, 420])('a burst of new names is admitted behind other work, starting at %i ms', (beganMs) =>
  simulated(async (_, env, backend) => {
    const { pool, calls } = pooled(env, backend);
    Object.assign(pool, { statements: 4, eachMs: 5, latencyMs: 650 });
    await sleep(env, beganMs);
    expect(await calls(100, 0)).toEqual({ taken: 100 });
  }),
);

test('little piles up in a pool that suddenly becomes slow', () =>
  simulated(async (_, env, backend) => {
    const { pool, calls } = pooled(env, backend);
    pool.eachMs = 0.5;
    await calls(2000, 1);
    pool.eachMs = 20;
    await calls(2000, 1);
    expect(pool.longestMs).toBeLessThan(3500);
  }));

test('a fast pool gets no more of a burst than it could handle if it became slow', () =>
  simulated(async (_, env, backend) => {
    const { pool, calls } = pooled(env, backend);
    pool.eachMs = 1;
    const batch = calls(3000, 0);
    await sleep(env, 1000);
    expect(pool.longestMs).toBeLessThanOrEqual(161 * pool.eachMs);
    expect(await batch).toEqual({ taken: 3000 });
  }));

test('rate limits may occupy half of a queue that is long because of other work', () => {
  const clients = [{ waitingCount: 1000 }, { pool: { _connectionQueue: { length: 1000 } } }, { waitingCount: 150 }];
  expect(clients.map((client) => metered(client, async () => {}).pool.maxInFlight!())).toEqual([500, 500, 160]);
});

test('prepared statements may fill the pipelines of postgres.js', () => {
  const most = (prepares: boolean): number =>
    metered({ options: { max: 4, max_pipeline: 100 } }, async () => {}, prepares).pool.maxInFlight!();
  expect([most(true), most(false)]).toEqual([400, 64]);
});
