import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import type { LeaseStore } from '../../ports/backend.ts';
import { type EngineEnv, sleep } from '../../runtime/async/time.ts';

/** Simulates one connection on which each request takes `requestMs`. */
function narrow(leases: LeaseStore, env: EngineEnv, requestMs = 20): void {
  let last = Promise.resolve();
  Object.assign(leases, { maxConcurrentAcquires: 32 });
  for (const name of ['acquire', 'renew', 'release'] as const) {
    const ask = leases[name].bind(leases) as (...given: unknown[]) => Promise<never>;
    leases[name] = (...given: unknown[]): Promise<never> => {
      last = last.then(() => sleep(env, requestMs));
      return last.then(() => ask(...given));
    };
  }
}

test('a burst of a thousand acquisitions succeeds despite cancellations, and costs no held lock', () =>
  simulated(async (shared, env, { leases }) => {
    narrow(leases, env);
    await using office = await shared.lock('leader').acquire();
    const runs = Array.from({ length: 1000 }, (_, i) =>
      shared.lock(`customer ${i}`).run(() => {}, i % 2 === 1 ? { waitMaxMs: 10 } : {}),
    );
    const ends = await Promise.allSettled(runs);
    expect(ends.map(({ status }) => status)).toEqual(runs.map((_, i) => (i % 2 === 1 ? 'rejected' : 'fulfilled')));
    expect(office.signal.aborted).toBe(false);
  }));

test('during a silence each queued caller waits for its own timeoutMs, and then leaves the queue', () =>
  simulated(async (shared, env, { leases }) => {
    narrow(leases, env);
    const { acquire } = leases;
    leases.acquire = () => new Promise(() => {});
    const since = env.clock.monotonic();
    const times = [...Array<number>(100).fill(5000), 300, 8000];
    const failures = times.map((timeoutMs, i) =>
      shared
        .lock(`customer ${i}`, { timeoutMs })
        .acquire()
        .catch(({ code }) => [code, env.clock.monotonic() - since]),
    );
    expect(await Promise.all(failures)).toEqual(times.map((ms) => ['timed-out', ms]));
    leases.acquire = acquire;
    expect(await shared.lock('next').run(() => 'served')).toBe('served');
  }));

test('elections are won even if the backend cannot serve the usual concurrency in time', () =>
  simulated(async (shared, env, { leases }) => {
    narrow(leases, env, 250);
    const won = Array.from({ length: 300 }, (_, i) => shared.election(`tenant ${i}`).run(() => i));
    expect(await Promise.all(won)).toEqual([...won.keys()]);
  }, 600_000));

test('hundreds of polling waiters do not cost their process a lock', () =>
  simulated(async (shared, env, { leases }) => {
    const names = Array.from({ length: 300 }, (_, i) => `customer ${i}`);
    for (const name of names) await leases.acquire({ name, attempt: 'other', ttlMs: 120_000, waits: false });
    narrow(Object.assign(leases, { released: undefined }), env, 50);
    await using office = await shared.lock('leader').acquire();
    expect(await Promise.all(names.map((name) => shared.lock(name).run(() => name)))).toEqual(names);
    expect(office.signal.aborted).toBe(false);
  }, 600_000));

test('hundreds of waiters that time out together do not cost their process a lock', () =>
  simulated(async (shared, env, { leases }) => {
    const names = Array.from({ length: 300 }, (_, i) => `customer ${i}`);
    for (const name of names) await leases.acquire({ name, attempt: 'other', ttlMs: 120_000, waits: false });
    narrow(leases, env, 50);
    await using office = await shared.lock('leader').acquire();
    await Promise.allSettled(names.map((name) => shared.lock(name).acquire({ waitMaxMs: 30_000 })));
    expect([await shared.lock('free').run(() => 'had'), office.signal.aborted]).toEqual(['had', false]);
  }));

test('a burst of releases costs no lock, and does not delay a free one', () =>
  simulated(async (shared, env, { leases }) => {
    narrow(leases, env, 50);
    await using office = await shared.lock('leader').acquire();
    const held = await Promise.all(
      Array.from({ length: 400 }, (_, i) => shared.lock(`${i}`, { ttlMs: 600_000 }).acquire()),
    );
    let released = 0;
    const all = Promise.all(held.map((each) => each.release().then(() => released++)));
    await using _free = await sleep(env, 1).then(() => shared.lock('free').tryAcquire());
    expect(released).toBeLessThan(40);
    await all;
    expect(office.signal.aborted).toBe(false);
  }));
