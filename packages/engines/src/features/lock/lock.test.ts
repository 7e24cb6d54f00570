import type { Env } from '@quorate/env';
import { World } from '@quorate/sim/world';
import { describe, expect, test } from 'vitest';
import { MemoryBackend, memory } from '../../backends/memory/index.ts';
import { PortLink } from '../../conformance/index.ts';
import { type Access, Coordinator, EngineError, type LockHandle } from '../../index.ts';
import { sleep } from '../../runtime/async/time.ts';

/** Runs `work` in simulated time. */
async function simulated(work: (shared: Coordinator, env: Env) => Promise<void>): Promise<void> {
  const world = new World({ seed: 1n });
  const node = world.node('a');
  node.start(() => {});
  await world.settle(
    node.call((env) => work(memory(env), env)),
    600_000,
  );
}

describe('a lock', () => {
  test('that is granted after its caller has cancelled is released, even if that response is lost', () =>
    simulated(async (shared, env) => {
      const { leases } = shared.backend;
      const acquire = leases.acquire.bind(leases);
      leases.acquire = async (request) => {
        await sleep(env, 1000);
        await acquire(request);
        throw new EngineError('unavailable', 'the connection broke');
      };
      await expect(shared.lock('x', { timeoutMs: 400 }).acquire()).rejects.toMatchObject({ code: 'timed-out' });
      await sleep(env, 1000);
      expect(await shared.locks()).toEqual([]);
    }));

  test("returns the callback's result and is released afterwards, also if the callback throws", () =>
    simulated(async (shared) => {
      const lock = shared.lock('x');
      expect(await lock.run(({ name, token }) => `${name} ${token}`)).toBe('x 1');
      const broken = new Error('broken');
      await expect(lock.run(() => Promise.reject(broken))).rejects.toBe(broken);
      await using held = (await lock.tryAcquire())!;
      expect(held.token).toBe(3n);
    }));

  test('refuses a nested acquisition, which would deadlock', () =>
    simulated(async (shared, env) => {
      const lock = shared.lock('x');
      const inner = (): Promise<string> => shared.lock('y').run(() => shared.lock('x').run(() => 'never'));
      await expect(lock.run(inner)).rejects.toThrow('this code already holds the lock x');
      // Another name, another coordinator, and work that outlives the lock are not nested.
      expect(await lock.run(() => shared.lock('z').run(() => 'z'))).toBe('z');
      expect(
        await lock.run(() =>
          memory(env)
            .lock('x')
            .run(() => 'other'),
        ),
      ).toBe('other');
      let later: Promise<string> | undefined;
      await lock.run(async () => {
        later = Promise.resolve().then(async () => {
          await released;
          return lock.run(() => 'later');
        });
      });
      release();
      expect(await later).toBe('later');
    }));

  const { promise: released, resolve: release } = Promise.withResolvers<void>();

  test('times out after waitMaxMs, with an error that says which process holds it', () =>
    simulated(async (shared, env) => {
      const lock = shared.lock('x');
      const held = await lock.acquire({ waitMaxMs: 100 });
      const refused = { code: 'timed-out', outcome: 'not-applied' };
      await expect(lock.acquire({ waitMaxMs: 100 })).rejects.toMatchObject({
        ...refused,
        message: 'x was not free within 100 ms: this process already holds it; release it, or pass its handle along',
      });
      const other = new Coordinator(shared.backend, env).lock('x');
      await expect(other.run(() => 'never', { waitMaxMs: 100 })).rejects.toMatchObject({
        ...refused,
        message: 'x was not free within 100 ms: another process holds it',
      });
      const enough = new Error('enough');
      await expect(lock.acquire({ waitMaxMs: 100, signal: AbortSignal.abort(enough) })).rejects.toBe(enough);
      await held.release();
      expect(await other.run(() => 'free', { waitMaxMs: 100 })).toBe('free');
    }));

  test.each<[string, (shared: Coordinator) => Access]>([
    ['a permit of x', (shared) => shared.semaphore('x', { size: 2 })],
    ['x', (shared) => shared.readWriteLock('x', { readersMax: 2 }).read],
    ['x', (shared) => shared.readWriteLock('x', { readersMax: 2 }).write],
  ])('times out like a semaphore and a read-write lock: %s', (what, accessOf) =>
    simulated(async (shared, env) => {
      const other = new Coordinator(shared.backend, env);
      const held = [await accessOf(shared).acquire({ waitMaxMs: 100 })];
      if (what !== 'x') held.push(await accessOf(shared).acquire({ waitMaxMs: 100 }));
      // A reader admits other readers, but no writer.
      const wanted = (from: Coordinator): Access =>
        what === 'x' ? from.readWriteLock('x', { readersMax: 2 }).write : accessOf(from);
      const ours = `${what} was not free within 100 ms: this process already holds it`;
      const theirs = `${what} was not free within 100 ms: another process holds it`;
      const before = env.clock.monotonic();
      await expect(wanted(shared).acquire({ waitMaxMs: 100 })).rejects.toThrow(ours);
      await expect(wanted(other).run(() => 'never', { waitMaxMs: 100 })).rejects.toThrow(theirs);
      expect(env.clock.monotonic() - before).toBe(200);
      for (const each of held) await each.release();
      expect(await wanted(other).run(() => 'free', { waitMaxMs: 100 })).toBe('free');
    }),
  );

  test.each<[string, (shared: Coordinator) => { acquire(options: { waitMaxMs: number }): Promise<unknown> }]>([
    ['a lock', (shared) => shared.lock('x')],
    ['several', (shared) => shared.lockAll(['x', 'y'])],
    ['a semaphore', (shared) => shared.semaphore('x', { size: 2 })],
    ['a read-write lock', (shared) => shared.readWriteLock('x').write],
  ])('is not reported as held when the backend is only slow or full: %s', (_what, wanted) =>
    simulated(async (shared, env) => {
      const link = new PortLink();
      link.set('hold');
      await expect(
        wanted(new Coordinator(link.before(shared.backend), env)).acquire({ waitMaxMs: 100 }),
      ).rejects.toThrow('was not acquired within 100 ms, and may be free: the backend did not respond in time');
      shared.backend.leases.acquire = () => Promise.reject(new EngineError('unavailable', 'it is full'));
      await expect(wanted(shared).acquire({ waitMaxMs: 100 })).rejects.toThrow(/may be free.*it is full/);
    }),
  );

  test('that the backend has lost is not reported as a timeout', () =>
    simulated(async (shared, env) => {
      const { signal } = await shared.lock('x').acquire();
      shared.backend.leases.renew = async () => false;
      await sleep(env, 5000);
      expect(signal.reason.message).toContain('revoked or lost it');
    }));

  test('is not acquired by a caller that cancels at the same moment, wherever it is in the queue', () =>
    simulated(async (shared) => {
      for (const isFree of [true, false]) {
        const held = isFree ? undefined : await shared.lock('x').acquire();
        const controller = new AbortController();
        const taken = shared.lock('x').acquire({ signal: controller.signal });
        const enough = new Error('enough');
        controller.abort(enough);
        await expect(taken).rejects.toBe(enough);
        await held?.release();
        await shared.lock('x').run(() => undefined);
      }
    }));

  test('is renewed while the work runs, and aborts its signal on release', () =>
    simulated(async (shared, env) => {
      const held = await shared.lock('x', { ttlMs: 300 }).acquire();
      await sleep(env, 60_000);
      expect([held.signal.aborted, await shared.lock('x').tryAcquire()]).toEqual([false, undefined]);
      await Promise.all([held.release(), held.release()]);
      expect(held.signal.reason).toMatchObject({ code: 'lease-lost', message: 'x was released by its holder' });
    }));

  test('rotates among processes that all want it again, even without notifications', () =>
    simulated(async (_shared, env) => {
      const engine = new MemoryBackend(env);
      const { leases } = engine;
      /** Adds half a millisecond of network delay each way. */
      const far =
        <A extends unknown[], T>(call: (...args: A) => Promise<T>) =>
        async (...args: A): Promise<T> => {
          await sleep(env, 0.5);
          const answer = await call.apply(leases, args);
          await sleep(env, 0.5);
          return answer;
        };
      const silent = {
        acquire: far(leases.acquire),
        renew: far(leases.renew),
        release: far(leases.release),
        held: far(leases.held),
      };
      const waits: number[] = [];
      const endsAt = env.clock.monotonic() + 20_000;
      const want = async (): Promise<void> => {
        const shared = new Coordinator({ ...engine, leases: silent }, env);
        while (env.clock.monotonic() < endsAt) {
          const since = env.clock.monotonic();
          await shared.lock('x').run(() => sleep(env, 2));
          waits.push(env.clock.monotonic() - since);
        }
      };
      await Promise.all(Array.from({ length: 5 }, want));
      expect(waits.length).toBeGreaterThan(1000);
      expect(Math.max(...waits)).toBeLessThan(1000);
    }));

  test('that was lost for lack of a free connection says so', () =>
    simulated(async (_shared, env) => {
      const engine = new MemoryBackend(env);
      const { leases } = engine;
      const full = {
        acquire: leases.acquire.bind(leases),
        release: leases.release.bind(leases),
        held: leases.held.bind(leases),
        renew: () => new Promise<never>(() => {}),
        unavailableReason: 'no connection is free',
      };
      const held = await new Coordinator({ ...engine, leases: full }, env).lock('x').acquire();
      await sleep(env, 10_000);
      expect(held.signal.reason).toMatchObject({
        code: 'lease-lost',
        message: expect.stringContaining(full.unavailableReason),
      });
    }));

  test.each([
    ['a name that is not a string', (shared: Coordinator) => shared.lock(7 as never), 'name must be a string, not 7'],
    ['no time', (shared: Coordinator) => shared.lock('x', { ttlMs: Number.NaN }), 'ttlMs must be a number > 0'],
    ['a lease that is too short', (shared: Coordinator) => shared.lock('x', { ttlMs: 1 }), 'at least 10 on memory'],
    ['no work', (shared: Coordinator) => shared.lock('x').run('work' as never), "fn must be a function, not 'work'"],
    ['a guard elsewhere', (shared: Coordinator) => shared.lock('x').run((held) => held.guard({} as never)), 'records'],
  ])('refuses %s, and says what to do', async (_what, call, message) => {
    await expect((async () => call(memory()))()).rejects.toThrow(message);
  });
});

describe('a lock that is re-entered with a token', () => {
  test('is suggested to code that nests without a token', () =>
    simulated(async (shared) => {
      const lock = shared.lock('x');
      await expect(lock.run(() => lock.acquire())).rejects.toThrow('{ token: held.token }');
    }));

  test('ends with the outer handle: immediately in its process, and within a second in another', () =>
    simulated(async (shared, env) => {
      const outer = await shared.lock('x').acquire();
      const { token } = outer;
      const near = (await shared.lock('x').tryAcquire({ token }))!;
      const other = new Coordinator(shared.backend, env).lock('x');
      const [gone, far] = [await other.acquire({ token }), await other.acquire({ token })];
      await gone.release();
      await sleep(env, 60_000);
      expect([outer, near, far].map(({ signal }) => signal.aborted)).toEqual([false, false, false]);
      const released = outer.release();
      expect(near.signal.reason).toMatchObject({ code: 'lease-lost' });
      await expect(shared.lock('x').acquire({ token })).rejects.toThrow('omit token to wait for the lock');
      await released;
      await sleep(env, 1001);
      expect(far.signal.reason).toMatchObject({ code: 'lease-lost' });
    }));

  test('ends in another process when the engine stays silent', () =>
    simulated(async (shared, env) => {
      const { token } = await shared.lock('x').acquire();
      const link = new PortLink();
      const far = await new Coordinator(link.before(shared.backend), env).lock('x', { ttlMs: 300 }).acquire({ token });
      link.set('hold');
      await sleep(env, 700);
      expect(far.signal.reason).toMatchObject({ code: 'lease-lost' });
    }));

  test('refuses the token of another lock, and a value that is not a token', () =>
    simulated(async (shared) => {
      const { token } = await shared.lock('xy').acquire();
      await expect(shared.lock('x').acquire({ token })).rejects.toMatchObject({ code: 'lease-lost' });
      await expect(shared.lock('xy').acquire({ token: `${token}` as never })).rejects.toThrow('BigInt()');
    }));
});

describe('an election', () => {
  test('continues through an outage, and ends on a permanent error', () =>
    simulated(async (_shared, env) => {
      const link = new PortLink();
      const shared = new Coordinator(link.before(new MemoryBackend(env)), env);
      link.set('cut');
      const led = shared.election('x', { timeoutMs: 100 }).run(({ token }) => token);
      await sleep(env, 30_000);
      link.set('pass');
      expect(await led).toBe(1n);
      await expect(shared.election('x').run(() => Promise.reject(new Error('broken')))).rejects.toThrow('broken');
      await shared.close();
      await expect(shared.election('x').run(() => 'never')).rejects.toMatchObject({ code: 'closed' });
    }));

  test('ends when its signal aborts, for a candidate and for the leader', () =>
    simulated(async (shared, env) => {
      const controller = new AbortController();
      const { signal } = controller;
      const lead = async (term: LockHandle): Promise<string> => {
        while (!term.signal.aborted) await sleep(env, 10);
        return 'left';
      };
      const election = shared.election('x');
      const both = Promise.allSettled([election.run(lead, { signal }), election.run(lead, { signal })]);
      await sleep(env, 1000);
      const enough = new Error('enough');
      controller.abort(enough);
      expect(await both).toEqual([
        { status: 'fulfilled', value: 'left' },
        { status: 'rejected', reason: enough },
      ]);
    }));
});

test('close rejects waiters, asks holders to stop, and releases the locks that remain', () =>
  simulated(async (shared, env) => {
    const seen: string[] = [];
    const running = shared.lock('a').run(async ({ signal }) => {
      while (!signal.aborted) await sleep(env, 10);
      await sleep(env, 100);
      seen.push((signal.reason as EngineError).code);
    });
    const kept = await shared.lock('b').acquire();
    const waiting = [shared.lock('a').acquire(), shared.lock('b').acquire()].map((each) =>
      each.catch((error) => error.code),
    );
    await sleep(env, 50);
    const before = env.clock.monotonic();
    await shared.close({ timeoutMs: 1000 });
    expect(env.clock.monotonic() - before).toBeLessThan(1100);
    expect([seen, await Promise.all(waiting), kept.signal.aborted]).toEqual([['closed'], ['closed', 'closed'], true]);
    await running;
    expect((await shared.backend.leases.acquire({ name: 'b', attempt: 'x', ttlMs: 10, waits: false })).kind).toBe(
      'taken',
    );
    await expect(shared.lock('c').acquire()).rejects.toThrow(EngineError);
  }));
