/** The workloads of triggers and of `wf.waitFor()`. They run in a contender's processes. */
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Coordinator } from 'quorate/engines';
import { nowMs } from './output.ts';

export interface EventLoads {
  /** Returns the runs per second of `start()` calls, and of a trigger that works through as many events. */
  startRates(count: number): Promise<[direct: number, triggered: number]>;
  /** Starts runs that each wait for a key of their own, until there are this many. */
  putWaiting(total: number): Promise<void>;
  /** Starts one more such run, and resolves when it waits. */
  begin(key: string): Promise<void>;
  /** Returns when the step after its event began. */
  resumedAt(key: string): Promise<number>;
  /** Returns when the call began. */
  append(key: string): Promise<number>;
}

export function eventLoads(shared: Coordinator<unknown>, isWorker: boolean, inFlight: number): EventLoads {
  const parcels = shared.stream('parcels');
  const deliveries = shared.workflow('deliveries', async (wf) => {
    await wf.waitFor('delivery', parcels, { key: wf.id });
    return wf.step('resumed', () => nowMs());
  });
  if (isWorker) deliveries.work({ concurrentMax: 100 });
  let waiting = 0;
  const untilIdle = async (): Promise<void> => {
    for (let busy = 1; busy > 0; await sleep(50)) {
      const { queued, running } = await deliveries.counts({ limit: 1 });
      busy = queued + running;
    }
  };
  return {
    async startRates(count) {
      const name = randomUUID();
      const [runs, events] = [shared.workflow(name, async (_, input: unknown) => input), shared.stream(name)];
      const ids = (): string[] => Array.from({ length: count }, () => randomUUID());
      const rateOf = async (work: () => Promise<unknown>): Promise<number> => {
        const start = nowMs();
        await work();
        return (1000 * count) / (nowMs() - start);
      };
      const left = ids().values();
      const startAll = async (): Promise<void> => {
        for (const id of left) await runs.start(id, { id });
      };
      const direct = await rateOf(() => Promise.all(Array.from({ length: inFlight }, startAll)));
      await events.append(ids().map((id) => ({ key: id, body: { id } })));
      const triggered = await rateOf(() =>
        runs.on(events, ({ key, body }) => ({ start: key, input: body }), { from: 'earliest' }).stopWhenCaughtUp(),
      );
      const { queued } = await runs.counts();
      if (queued !== 2 * count) throw new Error(`${queued} of ${2 * count} runs were started`);
      return [direct, triggered];
    },
    async putWaiting(total) {
      while (waiting < total) {
        const count = Math.min(total - waiting, 1000);
        await Promise.all(Array.from({ length: count }, () => deliveries.start(randomUUID(), undefined)));
        waiting += count;
      }
      await untilIdle();
    },
    async begin(key) {
      await deliveries.start(key, undefined);
      do await sleep(50);
      while ((await deliveries.get(key))!.state !== 'waiting');
    },
    resumedAt: (key) => deliveries.result(key),
    async append(key) {
      const sentAt = nowMs();
      await parcels.append([{ key, body: 'delivered' }]);
      return sentAt;
    },
  };
}
