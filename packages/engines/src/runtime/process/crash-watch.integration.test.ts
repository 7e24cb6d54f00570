/** A program that handles an uncaught error with `close()` must not restart the work that caused it without limit. */
import { once } from 'node:events';
import { afterEach, expect, test, vi } from 'vitest';
import { MemoryBackend } from '../../backends/memory/index.ts';
import { Coordinator } from '../../coordinator.ts';
import { CrashWatch } from './crash-watch.ts';
import { processEnv } from './process-env.ts';

const env = processEnv();
const crash = (): boolean => process.emit('uncaughtExceptionMonitor', new Error('no error listener'));

type Work = (call: { readonly signal: AbortSignal }) => Promise<never>;

afterEach(() => void vi.restoreAllMocks());

/** Starts up to `processes` coordinators in turn, each until its work begins. Returns how many began it. */
async function restarts(
  processes: number,
  beforeClose: () => unknown,
  start: (shared: Coordinator, work: Work, isFirst: boolean) => unknown,
  hasGivenUp: (shared: Coordinator) => Promise<boolean>,
): Promise<number> {
  const backend = new MemoryBackend(env);
  for (let begun = 0; begun < processes; begun++) {
    const shared = new Coordinator(backend, env, undefined, { onWarning: () => {} });
    let hasBegun = false;
    const work: Work = async ({ signal }) => {
      hasBegun = true;
      await once(signal, 'abort');
      throw signal.reason;
    };
    await start(shared, work, begun === 0);
    await vi.waitUntil(async () => hasBegun || (await hasGivenUp(shared)), { timeout: 20_000, interval: 5 });
    if (hasBegun) beforeClose();
    await shared.close({ timeoutMs: 50 });
    if (!hasBegun) return begun;
  }
  return processes;
}

const job = async (shared: Coordinator, work: Work, isFirst: boolean): Promise<void> => {
  const declared = await shared.cron('export', { everyMs: 1e11, attemptsMax: 2, retryDelayMs: () => 0 }, work);
  if (isFirst) await declared.runNow();
};
const jobFailed = async (shared: Coordinator): Promise<boolean> => {
  const run = (await shared.cronJobs())[0]?.runs[0];
  return run?.outcome === 'failed' && run.error!.includes('no error listener');
};

test('a job uses an attempt when close() follows an uncaught exception, and only then', async () => {
  expect(await restarts(5, crash, job, jobFailed)).toBe(2);
  expect(await restarts(5, () => {}, job, jobFailed)).toBe(5);
});

test('a saga step uses an attempt when close() follows an uncaught exception', async () => {
  const saga = (shared: Coordinator, work: Work, isFirst: boolean): void => {
    const sagas = shared.sagas('orders', [{ name: 'pay', run: (_scope, call) => work(call), attemptsMax: 1 }]);
    (isFirst ? sagas.run('1', {}) : sagas.recover()).catch(() => {});
  };
  const isStuck = async (shared: Coordinator) => (await shared.openSagas())[0]?.state === 'stuck';
  expect(await restarts(3, crash, saga, isStuck)).toBe(1);
});

test('a message is dead-lettered when close() keeps following an uncaught exception', async () => {
  const relay = async (shared: Coordinator, work: Work, isFirst: boolean): Promise<void> => {
    if (isFirst) await shared.outbox().send(undefined, { key: 'ann', body: 1 });
    void shared.outbox().relay(work, { attemptsMax: 1 });
  };
  const isDead = async (shared: Coordinator) => (await shared.outbox().deadLetters()).length > 0;
  expect(await restarts(6, crash, relay, isDead)).toBe(3);
});

test('ignores errors from before the work, and those that the program has survived', () => {
  new CrashWatch(env)[Symbol.dispose]();
  crash();
  using watch = new CrashWatch(env);
  expect(watch.recentError).toBeUndefined();
  crash();
  expect(watch.recentError).toBe('no error listener');
  vi.spyOn(process, 'uptime').mockReturnValue(process.uptime() + 61);
  expect(watch.recentError).toBeUndefined();
});

test('sees a rejection that the application handles, and is never the only listener', () => {
  const others = process.listeners('unhandledRejection');
  process.removeAllListeners('unhandledRejection').once('unhandledRejection', () => {});
  try {
    using watch = new CrashWatch(env);
    watch.includeRejections();
    process.emit('unhandledRejection', new Error('forgot to await'), Promise.resolve());
    expect([watch.recentError, process.listenerCount('unhandledRejection')]).toEqual(['forgot to await', 0]);
  } finally {
    for (const listener of others) process.on('unhandledRejection', listener);
  }
});
