/** Work that hangs has no caller to notice it, so every background feature must report it. */
import type { Env } from '@quorate/env';
import { World } from '@quorate/sim/world';
import { expect, test } from 'vitest';
import { MemoryBackend } from '../backends/memory/index.ts';
import { Coordinator } from '../coordinator.ts';
import { sleep } from '../runtime/async/time.ts';
import { observe } from '../runtime/tracing/observe.ts';

const MINUTE_MS = 60_000;
const hang = (): Promise<never> => new Promise(() => {});

/** `events` has the kind of each operation that starts, and its kind and outcome when it ends. */
async function reported(run: (shared: Coordinator, env: Env) => Promise<void>) {
  const [warnings, events]: [string[], string[]] = [[], []];
  using _ = observe((kind) => {
    events.push(kind);
    return (outcome) => events.push(`${kind} ${outcome}`);
  });
  const world = new World({ seed: 1n });
  const node = world.node('a');
  node.start(() => {});
  const called = node.call(async (env) => {
    const onWarning = ({ message }: { message: string }) => void warnings.push(message);
    const shared = new Coordinator(new MemoryBackend(env), env, undefined, { onWarning });
    await run(shared, env);
    await shared.close({ timeoutMs: 1 });
  });
  await world.settle(called, 600 * MINUTE_MS);
  return { warnings, events };
}

test('a hung job is reported once, measured and listed, but not interrupted', async () => {
  const { warnings, events } = await reported(async (shared, env) => {
    let signal: AbortSignal | undefined;
    await shared.cron('sync', { everyMs: MINUTE_MS, ttlMs: 5 * MINUTE_MS }, (run) => {
      signal = run.signal;
      return hang();
    });
    await sleep(env, 9 * MINUTE_MS);
    expect((await shared.cronJobs())[0]?.isStalled).toBeUndefined();
    await sleep(env, 30 * MINUTE_MS);
    expect([(await shared.cronJobs())[0]?.isStalled, signal?.aborted]).toEqual([true, false]);
  });
  expect(warnings).toEqual([expect.stringContaining('cron job sync has been running for 600 s')]);
  expect(events.filter((event) => event.includes('stall'))).toEqual(['job.stall']);
});

test('warnAfterMs sets when a job counts as stalled, and the stall ends with the run', async () => {
  const { warnings, events } = await reported(async (shared, env) => {
    const job = await shared.cron('sync', { everyMs: 1e10, warnAfterMs: 2000 }, () => sleep(env, 3000));
    await job.runNow();
    await sleep(env, 5000);
  });
  expect(warnings).toHaveLength(1);
  expect(events).toContain('job.stall done');
});

test('hung saga steps are reported once per step, and each is measured and listed', async () => {
  const { warnings, events } = await reported(async (shared, env) => {
    const sagas = shared.sagas('orders', [{ name: 'pay', run: hang }], { warnAfterMs: 5000 });
    for (const id of ['1', '2']) sagas.run(id, {}).catch(() => {});
    await sleep(env, 6000);
    expect(await shared.openSagas()).toMatchObject(Array(2).fill({ step: 'pay', attempts: 1, isStalled: true }));
  });
  expect(warnings).toEqual([expect.stringContaining('step pay of saga 1 of orders has been running')]);
  expect(events.filter((event) => event === 'saga.stall')).toHaveLength(2);
});

test('a hung delivery is reported at its first timeout', async () => {
  const { warnings, events } = await reported(async (shared, env) => {
    await shared.outbox().send(undefined, { key: 'ann', body: 1 });
    void shared.outbox().relay(hang);
    await sleep(env, 30_500);
  });
  expect(warnings).toEqual([expect.stringContaining('timed out after 30000 ms')]);
  expect(events).toContain('outbox.deliver failed');
});

test('a job or a relay may be declared again after it was stopped', async () => {
  const { warnings } = await reported(async (shared) => {
    for (const _ of [1, 2]) {
      const stop = new AbortController();
      void shared.outbox().relay(() => {}, { signal: stop.signal });
      await (await shared.cron('x', { everyMs: 1e10 }, () => {})).stop();
      stop.abort();
    }
  });
  expect(warnings).toEqual([]);
});
