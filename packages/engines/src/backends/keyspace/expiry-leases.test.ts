import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';
import { ExpiryLeases } from './expiry-leases.ts';

test('records share a lease, and stay for their TTL plus at most 1%', () =>
  simulated(async (_shared, env) => {
    const beganAt = new Map<bigint, number>();
    const grant = async (id: bigint) => beganAt.set(id, env.clock.monotonic());
    const keepAlive = async (id: bigint) => (beganAt.has(id) ? grant(id).then(() => 1000) : 0);
    const leases = new ExpiryLeases({ grant, keepAlive } as never, env);
    let last = 0n;
    const next = () => leases.ending(1_000_000, ++last);
    const records: { id: bigint; at: number }[] = [];
    for (let i = 0; i < 100; i++) {
      records.push({ at: env.clock.monotonic(), id: await next() });
      await sleep(env, 1001);
    }
    expect(beganAt.size).toBe(10);
    const longer = records.map(({ id, at }) => beganAt.get(id)! - at);
    expect(longer.filter((ms) => ms < 0 || ms > 10_000)).toEqual([]);

    expect(new Set(await Promise.all(Array.from({ length: 1200 }, next))).size).toBe(3);
    // As after a restore.
    beganAt.clear();
    expect(await next()).toBe(last);
  }));
