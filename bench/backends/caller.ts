/** The program of a contender's caller process, which starts the worker process and runs the workloads. */
import { randomBytes, randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { median } from '../core/report.ts';
import { perSecond, warmUp } from '../engines/measure.ts';
import { Remote, serve } from '../rpc.ts';
import { nowMs } from '../workflows/output.ts';
import { type Library, openSystem } from './libraries.ts';
import { ACTOR_KEYS, BATCH, CALLERS, LONG_RUN_STEPS, PAUSE_MS, type RowName } from './rows.ts';
import { type Feature, IN_FLIGHT, type Setup, SIGNALS, type System } from './system.ts';
import type { WorkerFunctions } from './worker.ts';

/** The time that a worker gets to become idle before the next signal, job or event. */
const GAP_MS = 8;
const GAP_ROUND_TRIPS = 6;
/** The duration of the untimed load before each measurement. */
const WAKE_MS = 10;

const worker = new Remote<WorkerFunctions>(new URL('./worker.ts', import.meta.url));
let system: Required<System>;
/** The jobs, events and signals that the worker must have handled. */
let expected = 0;
let actorCalls = 0;
let gapMs = GAP_MS;

/** Calls `measure` back to back, and returns the median. */
async function medianDuring(forMs: number, measure: () => Promise<number>): Promise<number> {
  const values: number[] = [];
  for (const endMs = nowMs() + forMs; nowMs() < endMs;) values.push(await measure());
  return median(values);
}

async function latency(send: () => Promise<unknown>): Promise<number> {
  const handled = worker.ask('handled', ++expected);
  await sleep(gapMs);
  const sentAtMs = nowMs();
  await send();
  return (await handled) - sentAtMs;
}

async function signalLatency(steps: number, payload: string): Promise<number> {
  const id = randomUUID();
  await worker.ask('listen', id, steps);
  await worker.ask('handled', ++expected);
  const values: number[] = [];
  for (let index = 0; index < SIGNALS; index++) values.push(await latency(() => system.signal(id, index, payload)));
  return median(values);
}

/** Returns the items per second, from the first call until the worker has handled the last item. */
async function handledPerSecond(
  forMs: number,
  send: (index: number) => Promise<unknown>,
  callers = CALLERS,
  itemsPerCall = 1,
): Promise<number> {
  const startedAtMs = nowMs();
  let count = 0;
  const call = async (): Promise<void> => {
    while (nowMs() < startedAtMs + forMs) await send(count++);
  };
  await Promise.all(Array.from({ length: callers }, call));
  expected += count * itemsPerCall;
  return (1000 * count * itemsPerCall) / ((await worker.ask('handled', expected)) - startedAtMs);
}

async function runLatency(payload: string): Promise<number> {
  const startedAtMs = nowMs();
  await system.run(randomUUID(), payload);
  return nowMs() - startedAtMs;
}

const callsPerSecond = async (forMs: number, call: () => Promise<unknown>): Promise<number> =>
  (await perSecond(IN_FLIGHT, { forMs, warmUpCalls: 0 }, call))[0];

/** Each call stores another value, so that none can skip its write. */
const callActor = (payload: string) => system.call(`k${actorCalls++ % ACTOR_KEYS}`, `${actorCalls}${payload}`);

const eventOf = (index: number, body: string) => ({ key: `k${index % 1024}`, body });

const WORKLOADS: Record<RowName, (forMs: number, payload: string) => Promise<number>> = {
  runs: (forMs, payload) => callsPerSecond(forMs, () => system.run(randomUUID(), payload)),
  alone: (forMs, payload) => medianDuring(forMs / 2, () => runLatency(payload)),
  'after-pause': (forMs, payload) => medianDuring(forMs, () => sleep(PAUSE_MS).then(() => runLatency(payload))),
  signal: (forMs, payload) => medianDuring(forMs / 2, () => signalLatency(0, payload)),
  'late-signal': (_, payload) => signalLatency(LONG_RUN_STEPS, payload),
  jobs: (forMs, payload) => handledPerSecond(forMs / 2, () => system.add(payload)),
  'job-latency': (forMs, payload) => medianDuring(forMs / 3, () => latency(() => system.add(payload))),
  events: (forMs, payload) => handledPerSecond(forMs / 2, (index) => system.append([eventOf(index, payload)])),
  'event-batches'(forMs, payload) {
    const append = (call: number) =>
      system.append(Array.from({ length: BATCH }, (_, n) => eventOf(call * BATCH + n, payload)));
    return handledPerSecond(forMs / 2, append, 1, BATCH);
  },
  'event-latency': (forMs, payload) =>
    medianDuring(forMs / 3, () => latency(() => system.append([eventOf(expected, payload)]))),
  actors: (forMs, payload) => callsPerSecond(forMs / 2, () => callActor(payload)),
};

const CALLS: Record<Feature, (payload: string) => Promise<unknown>> = {
  workflows: (payload) => system.run(randomUUID(), payload),
  jobs: (payload) => system.add(payload).then(() => expected++),
  events: (payload) => system.append([eventOf(expected++, payload)]),
  actors: callActor,
};

const payloadOf = (sizeBytes: number): string => randomBytes(sizeBytes).toString('base64url').slice(0, sizeBytes);

const functions = {
  async open(library: Library, setup: Setup): Promise<void> {
    gapMs = GAP_MS + GAP_ROUND_TRIPS * setup.delayMs;
    await worker.ask('open', library, setup);
    system = (await openSystem(library, { ...setup, onHandled: undefined })) as Required<System>;
  },
  async warmUp(feature: Feature, calls: number, sizeBytes: number): Promise<void> {
    const payload = payloadOf(sizeBytes);
    await warmUp(IN_FLIGHT, calls, () => CALLS[feature](payload));
    await worker.ask('handled', expected);
  },
  async measure(row: RowName, forMs: number, sizeBytes: number): Promise<number> {
    const payload = payloadOf(sizeBytes);
    // The worker has been idle during the turns of the other contenders. On MySQL its next poll may be a second away.
    if (row !== 'late-signal') await WORKLOADS[row](WAKE_MS, payload);
    return WORKLOADS[row](forMs, payload);
  },
  close: (): Promise<void> => worker.stop(),
};

export type CallerFunctions = typeof functions;

serve(functions);
