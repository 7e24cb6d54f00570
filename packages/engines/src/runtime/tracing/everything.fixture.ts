/** Runs a test in virtual time, on a memory backend. */
import type { Env } from '@quorate/env';
import { SagaRefusal } from '@quorate/patterns/transactions';
import { World } from '@quorate/sim/world';
import { memory } from '../../backends/memory/index.ts';
import type { Coordinator } from '../../coordinator.ts';
import { sleep } from '../async/time.ts';

export async function simulated(run: (shared: Coordinator, env: Env) => Promise<void>): Promise<void> {
  // Subscribers read the real clock, which the guard would refuse.
  const world = new World({ seed: 1n, guard: false });
  const node = world.node('a');
  node.start(() => {});
  await world.settle(
    node.call((env) => run(memory(env), env)),
    3_600_000,
  );
}

/** Runs one operation of each kind. `within` is called inside each, with its name. */
export function everything(within: (what: string) => void = () => {}): Promise<void> {
  return simulated(async (shared, env) => {
    await shared.lock('door').run(async () => {
      within('lock');
      await shared.lock('window').tryAcquire();
      await shared.lock('window').tryAcquire();
    });
    for (const _ of [1, 2]) await shared.once('charge 7', () => within('once'));
    const limit = shared.limit('bank', { max: 1, windowMs: 1000 });
    await limit.acquire();
    await limit.tryAcquire();
    await shared.cache('rates', () => within('cache') ?? 1, { freshMs: 1000 }).get('EUR');
    const sagas = shared.sagas('orders', [
      { name: 'reserve', run: () => within('step'), compensate: () => {} },
      { name: 'pay', run: () => Promise.reject(new SagaRefusal('no money')) },
    ]);
    await sagas.run('o-1', {});
    const outbox = shared.outbox('mail');
    await outbox.send(undefined, { key: 'ann', body: 1 });
    const stop = new AbortController();
    const deliver = (): void => {
      within('outbox');
      stop.abort();
    };
    await outbox.relay(deliver, { signal: stop.signal });
    const queue = shared.queue('thumbnails');
    const worker = queue.work(() => {});
    await queue.result(await queue.add(1));
    await worker.stop();
    await queue.add(2);
    await queue.workBatches(() => {}).stopWhenEmpty();
    const [views, stopViews] = [shared.stream('views'), new AbortController()];
    await views.append([{ key: 'ann', body: 1 }]);
    await new Promise((resolve) => views.consume('counter', resolve, { signal: stopViews.signal }));
    stopViews.abort();
    const returns = shared.workflow('returns', async (wf, ms: number) => {
      await wf.step('label', () => {});
      await wf.sleep('pause', ms);
    });
    const runner = returns.work();
    await Promise.all([returns.start('r-1', 0), returns.start('r-2', null as never)]);
    await Promise.allSettled([returns.result('r-1'), returns.result('r-2')]);
    await runner.stop();
    const job = await shared.cron('report', { everyMs: 60_000, onError: () => {} }, () => {
      within('job');
      throw new Error('no paper');
    });
    await sleep(env, 61_000);
    await job.stop();
    await shared.close();
  });
}
