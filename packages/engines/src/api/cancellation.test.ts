import type { Env } from '@quorate/env';
import { World } from '@quorate/sim/world';
import { expect, test } from 'vitest';
import { memory } from '../backends/memory/index.ts';
import type { Coordinator } from '../coordinator.ts';
import type { AcquireOptions } from '../features/lock/lock.ts';
import type { LockHandle } from '../features/lock/lock-handle.ts';
import { sleep } from '../runtime/async/time.ts';
import { simulated } from './simulated.fixture.ts';

const untilAbortedBy = ({ signal }: { readonly signal: AbortSignal }): Promise<unknown> =>
  new Promise((resolve) => (signal.aborted ? resolve(0) : signal.addEventListener('abort', resolve)));

/** Calls that never end without their signal. */
const calls: Record<string, (shared: Coordinator, signal: AbortSignal) => Promise<unknown>> = {
  'an election': (shared, signal) => shared.election('x').run(untilAbortedBy, { signal }),
  'a relay': (shared, signal) => shared.outbox().relay(() => {}, { signal }),
  recover: (shared, signal) => shared.sagas('x', []).recover({ signal }),
  'waiting for a saga': (shared, signal) =>
    shared.sagas('x', [{ name: 'a', run: (_, call) => untilAbortedBy(call) }]).run('1', 1, { signal }),
  'a writer behind a reader': (shared, signal) => shared.readWriteLock('read').write.acquire({ signal }),
  'waiting for a rate limit': (shared, signal) => shared.limit('used', QUOTA).acquire({ signal, waitMaxMs: 1e9 }),
};
const QUOTA = { max: 1, windowMs: 1e8 };

test.each(Object.keys(calls))('%s ends whenever its signal aborts', async (name) => {
  const world = new World({ seed: 1n });
  const node = world.node('a');
  node.start(() => {});
  const abortEach = async (env: Env): Promise<void> => {
    for (let turns = 0; turns < 30; turns++) {
      const shared = memory(env);
      await shared.readWriteLock('read').read.acquire();
      await shared.limit('used', QUOTA).acquire();
      await sleep(env, 1);
      const controller = new AbortController();
      const ended = calls[name]!(shared, controller.signal).catch(() => {});
      for (let turn = 0; turn < turns; turn++) await undefined;
      controller.abort();
      await ended;
      await shared.close({ timeoutMs: 0 });
    }
  };
  await world.settle(node.call(abortEach), 60_000);
});

const takes: Record<string, (shared: Coordinator, options: AcquireOptions) => Promise<LockHandle | undefined>> = {
  'a lock': (shared, options) => shared.lock('x').acquire(options),
  'tryAcquire on a lock': (shared, options) => shared.lock('x').tryAcquire(options),
  'a permit': (shared, options) => shared.semaphore('x', { size: 1 }).acquire(options),
  'a write lock': (shared, options) => shared.readWriteLock('x').write.acquire(options),
  'a read lock': (shared, options) => shared.readWriteLock('x').read.acquire(options),
};

test.each(Object.keys(takes))('%s is either held or free, whenever its signal aborts', (name) =>
  simulated(async (_shared, env) => {
    for (let turns = 0; turns < 120; turns++) {
      const shared = memory(env);
      const controller = new AbortController();
      const taking = takes[name]!(shared, { signal: controller.signal }).catch(() => undefined);
      for (let turn = 0; turn < turns; turn++) await undefined;
      controller.abort();
      const held = await taking;
      await sleep(env, 1000);
      const tokens = (await shared.backend.leases.held('')).map(({ token }) => token);
      expect(tokens, `after ${turns} turns`).toEqual(held === undefined ? [] : [held.token]);
      await shared.close({ timeoutMs: 0 });
    }
  }, 600_000),
);
