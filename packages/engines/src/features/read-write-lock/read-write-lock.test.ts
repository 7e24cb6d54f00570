import type { Env } from '@quorate/env';
import { World } from '@quorate/sim/world';
import { describe, expect, test } from 'vitest';
import { MemoryBackend } from '../../backends/memory/index.ts';
import { PortLink } from '../../conformance/index.ts';
import { type Access, Coordinator } from '../../index.ts';
import { sleep } from '../../runtime/async/time.ts';

interface Process {
  readonly shared: Coordinator;
  readonly link: PortLink;
}

/** Simulates two processes on one backend. */
async function simulated(work: (env: Env, first: Process, second: Process) => Promise<void>): Promise<void> {
  const world = new World({ seed: 1n });
  const node = world.node('a');
  node.start(() => {});
  const called = node.call(async (env) => {
    const engine = new MemoryBackend(env);
    const open = (): Process => {
      const link = new PortLink();
      return { link, shared: new Coordinator(link.before<never>(engine), env) };
    };
    await work(env, open(), open());
  });
  await world.settle(called, 600_000);
}

describe('a read-write lock', () => {
  test.each([
    [50, 10],
    [10, 2],
    [2, 50],
  ])('keeps a writer out while a reader is in any of %i slots, although its own readersMax is %i', (wide, narrow) =>
    simulated(async (_env, first, second) => {
      const { read } = first.shared.readWriteLock('catalogue', { readersMax: wide });
      const { write } = second.shared.readWriteLock('catalogue', { readersMax: narrow });
      for (let round = 0; round < 8; round++) {
        await using _ = await read.acquire();
        await expect(write.acquire({ waitMaxMs: 500 })).rejects.toMatchObject({ code: 'timed-out' });
      }
      expect(await write.run(() => 'entered')).toBe('entered');
    }),
  );

  test('admits no one beside a writer that was partitioned while entering', () =>
    simulated(async (env, first, second) => {
      const options = { ttlMs: 1000, readersMax: 1 };
      const [cut, other] = [first, second].map(({ shared }) => shared.readWriteLock('x', options));
      const seen: string[] = [];
      const held = await other!.read.acquire();
      const reading = cut!.read.run(() => void seen.push('read'));
      await sleep(env, 500);
      first.link.set('cut');
      await sleep(env, 2000);
      await held.release();
      const writing = other!.write.run(async () => {
        seen.push('write');
        await sleep(env, 5000);
        seen.push('written');
      });
      await sleep(env, 500);
      first.link.set('pass');
      await Promise.all([reading, writing]);
      expect(seen).toEqual(['write', 'written', 'read']);
    }));

  test('is not given to a caller that lost it while slots were being released', () =>
    simulated(async (env, { shared }) => {
      const engine = shared.backend;
      let silentUntil = 0;
      const leases = new Proxy(engine.leases, {
        get(port, name) {
          const method = Reflect.get(port, name) as ((...parameters: unknown[]) => unknown) | undefined;
          if (method === undefined || name === 'released') return undefined;
          return async (...parameters: unknown[]) => {
            const now = env.clock.monotonic();
            if (name === 'release' && silentUntil === 0) silentUntil = now + 3000;
            if (now < silentUntil) await sleep(env, silentUntil - now);
            return method.apply(port, parameters);
          };
        },
      });
      const slow = new Coordinator({ ...engine, guarantees: engine.guarantees, leases }, env);
      const { write } = slow.readWriteLock('x', { ttlMs: 1000, readersMax: 1 });
      expect(await write.run(({ signal }) => signal.aborted)).toBe(false);
      expect(silentUntil).toBeGreaterThan(0);
    }));

  test.each<['read' | 'write', 'read' | 'write', string]>([
    ['read', 'write', 'this code already holds the read lock x'],
    ['write', 'read', 'this code already holds the write lock x'],
    ['write', 'write', 'this code already holds the write lock x'],
  ])('refuses, within %s, a nested %s that would deadlock', (outer, inner, message) =>
    simulated(async (_env, { shared }) => {
      const accessTo = (kind: 'read' | 'write'): Access => shared.readWriteLock('x')[kind];
      await expect(accessTo(outer).run(() => accessTo(inner).run(() => 'never'))).rejects.toThrow(message);
      await expect(accessTo(outer).run(() => accessTo(inner).acquire())).rejects.toThrow(message);
    }),
  );

  test('admits a nested reader even while a writer waits, and stays held until both have ended', () =>
    simulated(async (env, { shared }, second) => {
      const seen: string[] = [];
      const { read } = shared.readWriteLock('x', { readersMax: 1 });
      let inner: Promise<unknown> | undefined;
      const reading = read.run(async () => {
        await sleep(env, 1000);
        inner = read.run(async () => {
          await sleep(env, 1000);
          seen.push('read within');
        });
        seen.push('read');
      });
      await sleep(env, 500);
      const writing = second.shared.readWriteLock('x', { readersMax: 1 }).write.run(() => void seen.push('write'));
      await reading;
      await Promise.all([inner, writing]);
      expect(seen).toEqual(['read', 'read within', 'write']);
      expect(await shared.locks()).toEqual([]);
    }));
});

test.each([
  [1, 'this code already holds the only permit of x'],
  [2, 'this code already holds all 2 permits of x'],
])('a semaphore of size %i refuses a nested acquisition by the holder of all its permits', (size, message) =>
  simulated(async (_env, { shared }) => {
    const semaphore = shared.semaphore('x', { size });
    const nest = (depth: number): Promise<unknown> => semaphore.run(() => (depth === 0 ? 'never' : nest(depth - 1)));
    await expect(nest(size)).rejects.toThrow(message);
    expect(await nest(size - 1)).toBe('never');
  }),
);

test('a reader can acquire again while a writer waits, and holds the lock until it releases that handle', () =>
  simulated(async (env, { shared }, second) => {
    const { read } = shared.readWriteLock('x');
    let hasWritten = false;
    const reading = read.run(async () => {
      await sleep(env, 1000);
      await expect(read.run(() => {}, { signal: AbortSignal.abort() })).rejects.toThrow('aborted');
      await (await read.acquire()).release();
      return read.acquire();
    });
    await sleep(env, 500);
    const writing = second.shared.readWriteLock('x').write.run(() => (hasWritten = true));
    const inner = await reading;
    await sleep(env, 30_000);
    expect([hasWritten, inner.signal.aborted]).toEqual([false, false]);
    await inner.release();
    expect([await writing, inner.signal.aborted, await shared.locks()]).toEqual([true, true, []]);
  }));

test('a leader that was asked to stop still cannot deadlock on its own lock', () =>
  simulated(async (_env, { shared }) => {
    const stop = new AbortController();
    const lead = () => {
      stop.abort();
      return shared.lock('x').acquire();
    };
    await expect(shared.election('x').run(lead, { signal: stop.signal })).rejects.toThrow('already holds the lock x');
  }));

test("a leader that is stopped by another lock's signal cannot either, and its result is returned", () =>
  simulated(async (_env, { shared }) => {
    const other = await shared.lock('other').acquire();
    const lead = () => other.release().then(() => shared.lock('x').acquire().catch(String));
    expect(await shared.election('x').run(lead, { signal: other.signal })).toContain('already holds the lock x');
  }));

test('reads that a reader scheduled do not overtake a writer once that reader has ended', () =>
  simulated(async (env, { shared }) => {
    const { read, write } = shared.readWriteLock('x');
    let hasWritten = false;
    const again = async (): Promise<void> => {
      for (; !hasWritten; await sleep(env, 100)) void read.run(() => sleep(env, 300));
    };
    await read.run(() => void again());
    expect(await write.run(() => (hasWritten = true), { waitMaxMs: 5000 })).toBe(true);
  }));

test('releasing an inner read keeps the outer one', () =>
  simulated(async (_env, { shared }) => {
    const { read } = shared.readWriteLock('x');
    await read.run(async ({ signal }) => {
      await read.run((inner) => inner.release());
      expect([signal.aborted, (await shared.locks()).length]).toEqual([false, 1]);
    });
  }));
