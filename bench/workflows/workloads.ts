/** The program of one contender's process. Each message names a workload, and is answered with its figures. */

import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { median } from '../core/report.ts';
import { perSecond, warmUp } from '../engines/measure.ts';
import { requestsSent } from '../engines/requests.ts';
import { serve } from '../rpc.ts';
import { CONTENDERS, type Engine, IN_FLIGHT } from './contenders.ts';
import type { EventLoads } from './events.ts';
import { type Emission, type Emitted, nowMs } from './output.ts';
import type { TurnCosts } from './restarts.ts';
import type { ScheduleLoads } from './schedules.ts';

let engine: Engine;
let schedules: ScheduleLoads | undefined;
let events: EventLoads;
let signalledAt = 0;
let emitted: () => Promise<Emitted>;

async function timed(work: Promise<unknown>): Promise<number> {
  const start = nowMs();
  await work;
  return nowMs() - start;
}

const workloads = {
  async open(name: string, url: string, isWorker: boolean): Promise<void> {
    engine = await CONTENDERS.find((each) => each.name === name)!.open(url, isWorker, () => {
      signalledAt = nowMs();
    });
  },
  warmUp: (runs: number): Promise<void> => warmUp(IN_FLIGHT, runs, () => engine.steps(randomUUID())),
  /** Returns runs per second. */
  throughput: async (forMs: number): Promise<number> =>
    (await perSecond(IN_FLIGHT, { forMs, warmUpCalls: 0 }, () => engine.steps(randomUUID())))[0]!,
  /** Returns the median duration. Each run starts on an idle system. */
  async alone(forMs: number): Promise<number> {
    const durations: number[] = [];
    for (const end = nowMs() + forMs; nowMs() < end; await sleep(25))
      durations.push(await timed(engine.steps(randomUUID())));
    return median(durations);
  },
  /** Returns the duration, or null if the run has not finished in time. */
  children: (count: number, timeoutMs: number): Promise<number | null> =>
    Promise.race([timed(engine.children(randomUUID(), count)), sleep(timeoutMs, null, { ref: false })]),
  /** Returns when the step after the signal began. */
  listen: (id: string): Promise<number> => engine.listen(id).then(() => signalledAt),
  /** Returns when the call began. */
  async signal(id: string): Promise<number> {
    const sentAt = nowMs();
    await engine.signal(id);
    return sentAt;
  },
  /** Returns false if the contender has no output. */
  async startEmitting(id: string, emission: Emission): Promise<boolean> {
    if (engine.emit !== undefined) emitted = await engine.emit(id, emission);
    return engine.emit !== undefined;
  },
  /** Returns the number of chunks, and how many were stored per second. */
  async finishEmitting(): Promise<[number, number]> {
    const { count, startedAt } = await emitted();
    return [count, (1000 * count) / (nowMs() - startedAt)];
  },
  /** Returns the number of chunks, and their median latency. */
  async read(id: string): Promise<[number, number]> {
    const latencies: number[] = [];
    for await (const atMs of engine.read!(id)) latencies.push(nowMs() - atMs);
    return [latencies.length, median(latencies)];
  },
  async putToSleep(count: number): Promise<void> {
    for (let left = count; left > 0; left -= 1000)
      await Promise.all(Array.from({ length: Math.min(left, 1000) }, () => engine.sleep!(randomUUID())));
    while ((await engine.awake!()) > 0) await sleep(200);
  },
  putIdleSchedules(count: number): Promise<void> {
    schedules ??= engine.schedules!();
    return schedules.putIdle(count);
  },
  async openEvents(isWorker: boolean): Promise<void> {
    events = engine.events!(isWorker);
  },
  startRates: (count: number): Promise<[number, number]> => events.startRates(count),
  putWaiting: (total: number): Promise<void> => events.putWaiting(total),
  beginWaiting: (key: string): Promise<void> => events.begin(key),
  resumedAt: (key: string): Promise<number> => events.resumedAt(key),
  appendEvent: (key: string): Promise<number> => events.append(key),
  turnCosts: (restarts: number): Promise<TurnCosts> => engine.turnCosts!(restarts),
  dueSchedules: (count: number): Promise<number> => engine.schedules!().burst(count),
  /** Returns the heap in megabytes, and the statements per second. */
  async idle(forMs: number): Promise<[number, number]> {
    const before = requestsSent();
    await sleep(forMs);
    gc!();
    return [process.memoryUsage().heapUsed / 1e6, ((requestsSent() - before) * 1000) / forMs];
  },
};

export type Workloads = typeof workloads;

serve(workloads);
