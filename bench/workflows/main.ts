/**
 * Compares workflows with DBOS and OpenWorkflow on one PostgreSQL. Each contender has its own database and processes.
 */
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { againstBestPeer, type Figure, median, table } from '../core/report.ts';
import { startPostgres } from '../engines/servers.ts';
import { Remote } from '../rpc.ts';
import { CONTENDERS, IN_FLIGHT, STEPS } from './contenders.ts';
import { benchFind } from './find.ts';
import type { Emission } from './output.ts';
import type { Workloads } from './workloads.ts';

export interface WorkflowBenchOptions {
  readonly runs: number;
  readonly short: boolean;
  readonly only: readonly string[];
}

const COMPARED_ROWS = ['throughput', 'alone', 'children', 'signal', 'output', 'chunks'];
const ROWS = [
  ...COMPARED_ROWS,
  'sleeping',
  'restarts',
  'find',
  'idle-schedules',
  'due-schedules',
  'triggers',
  'event-waits',
];
const FULL = {
  forMs: 2000,
  warmUpRuns: 1000,
  children: 1000,
  childrenMaxMs: 15_000,
  sleeping: 100_000,
  idleMs: 10_000,
};
const SHORT = { forMs: 300, warmUpRuns: 50, children: 50, childrenMaxMs: 15_000, sleeping: 1000, idleMs: 1000 };
/** A run has reached its wait after this time. OpenWorkflow's idle worker polls once a second. */
const SETTLE_MS: Readonly<Record<string, number>> = { OpenWorkflow: 1100 };

const count = (value: number): string => value.toLocaleString('en-US');

const startProcess = (): Remote<Workloads> => new Remote(new URL('./workloads.ts', import.meta.url));

interface Entrant {
  readonly name: string;
  readonly worker: Remote<Workloads>;
  readonly sender: Remote<Workloads>;
}

async function signalLatency({ name, worker, sender }: Entrant, forMs: number): Promise<number> {
  const latencies: number[] = [];
  for (const end = performance.now() + forMs; performance.now() < end;) {
    const id = randomUUID();
    const received = worker.ask('listen', id);
    await sleep(SETTLE_MS[name] ?? 60);
    const sentAt = await sender.ask('signal', id);
    latencies.push((await received) - sentAt);
  }
  return median(latencies);
}

/** Returns the median time from `append()` in another process to the next step of a waiting run. */
async function eventLatency({ sender }: Entrant, count: number): Promise<number> {
  const latencies: number[] = [];
  while (latencies.length < count) {
    const key = randomUUID();
    await sender.ask('beginWaiting', key);
    const sentAt = await sender.ask('appendEvent', key);
    await sleep(50);
    latencies.push((await sender.ask('resumedAt', key)) - sentAt);
  }
  return median(latencies);
}

/** Returns undefined if the contender has no output. */
async function streamed(
  { name, worker, sender }: Entrant,
  emission: Emission,
): Promise<{ readonly latencyMs: number; readonly perSecond: number } | undefined> {
  const id = randomUUID();
  if (!(await worker.ask('startEmitting', id, emission))) return undefined;
  const [[sent, perSecond], [read, latencyMs]] = await Promise.all([
    worker.ask('finishEmitting'),
    sender.ask('read', id),
  ]);
  if (read !== sent) throw new Error(`the reader of ${name} got ${read} of ${sent} chunks`);
  return { latencyMs, perSecond };
}

export async function benchWorkflows(
  { runs, short, only }: WorkflowBenchOptions,
  print: (text: string) => void,
): Promise<number> {
  const unknown = only.find((name) => !ROWS.includes(name));
  const server = unknown === undefined ? await startPostgres() : undefined;
  if (server === undefined) {
    print(
      unknown === undefined
        ? 'bench: PostgreSQL is not installed'
        : `bench: --only accepts ${ROWS.join(', ')}, got ${unknown}`,
    );
    return 2;
  }
  const size = short ? SHORT : FULL;
  const wants = (row: string): boolean => only.length === 0 || only.includes(row);
  const urlOf = (database: string): string => `postgres://postgres@127.0.0.1:${server.port}/${database}`;
  const enter = async (name: string, database: string = name.toLowerCase()): Promise<Entrant> => {
    const admin = new pg.Client(urlOf('postgres'));
    await admin.connect();
    await admin.query(`create database ${database}`).finally(() => admin.end());
    const worker = startProcess();
    const sender = startProcess();
    await worker.ask('open', name, urlOf(database), true);
    await sender.ask('open', name, urlOf(database), false);
    return { name, worker, sender };
  };
  const leave = ({ worker, sender }: Entrant): Promise<unknown> => Promise.all([worker.stop(), sender.stop()]);
  print(`Node.js ${process.versions.node}`);

  // Only one contender is alive at a time, because an idle OpenWorkflow worker sends a query for each of its slots.
  const samples = new Map<string, Map<string, number[]>>();
  for (const { name } of COMPARED_ROWS.some(wants) ? CONTENDERS : []) {
    const entrant = await enter(name);
    const { worker } = entrant;
    const measures: Record<string, () => Promise<number | null>> = {
      throughput: () => worker.ask('throughput', size.forMs),
      alone: () => worker.ask('alone', size.forMs / 2),
      signal: () => signalLatency(entrant, size.forMs / 2),
      output: async () => (await streamed(entrant, { forMs: size.forMs / 2, gapMs: 10 }))?.latencyMs ?? null,
      chunks: async () => (await streamed(entrant, { forMs: size.forMs / 2, gapMs: 0 }))?.perSecond ?? null,
      children: () => worker.ask('children', size.children, size.childrenMaxMs),
    };
    await worker.ask('warmUp', size.warmUpRuns);
    for (const [row, measure] of Object.entries(measures).filter(([row]) => wants(row))) {
      const values: number[] = [];
      for (let value = await measure(); value !== null && values.push(value) < runs;) value = await measure();
      const missing = row === 'children' ? `not within ${size.childrenMaxMs} ms` : 'not supported';
      print(`${name}, ${row}: ${values.length > 0 ? median(values).toPrecision(3) : missing}`);
      if (values.length > 0) samples.set(row, (samples.get(row) ?? new Map()).set(name, values));
    }
    await leave(entrant);
  }
  if (wants('sleeping')) {
    const entrant = await enter('Quorate', 'sleeping');
    for (const total of [0, size.sleeping]) {
      await entrant.worker.ask('putToSleep', total);
      // A worker that has been busy deletes old jobs once more.
      await sleep(size.idleMs);
      const [heapMb, statements] = await entrant.worker.ask('idle', size.idleMs);
      print(
        `Quorate with ${count(total)} sleeping runs: ${heapMb.toFixed(1)} MB of heap, ${statements.toFixed(1)} statements/s`,
      );
    }
    await leave(entrant);
  }
  if (wants('restarts')) {
    const entrant = await enter('Quorate', 'restarts');
    const total = short ? 100 : 10_000;
    const { newMs, oldMs } = await entrant.worker.ask('turnCosts', total);
    print(
      `Quorate, one turn of a run: ${newMs.toFixed(1)} ms at first, ${oldMs.toFixed(1)} ms after ${count(total)} restarts`,
    );
    await leave(entrant);
  }
  if (wants('idle-schedules')) {
    const entrant = await enter('Quorate', 'idle_schedules');
    for (const total of [0, size.sleeping]) {
      await entrant.worker.ask('putIdleSchedules', total);
      // A worker polls less often once it has been idle for 30 seconds.
      await sleep(3.5 * size.idleMs);
      const [heapMb, statements] = await entrant.worker.ask('idle', 2 * size.idleMs);
      print(
        `Quorate with ${count(total)} schedules that are not due: ${heapMb.toFixed(1)} MB of heap, ${statements.toFixed(2)} statements/s`,
      );
    }
    await leave(entrant);
  }
  if (wants('due-schedules')) {
    const entrant = await enter('Quorate', 'due_schedules');
    const total = size.sleeping / 10;
    const tookMs = await entrant.worker.ask('dueSchedules', total);
    print(
      `Quorate with ${count(total)} schedules due together: the last run began after ${count(tookMs)} ms (target 10,000)`,
    );
    await leave(entrant);
  }
  if (wants('triggers')) {
    const entrant = await enter('Quorate', 'triggers');
    await entrant.sender.ask('openEvents', false);
    const rates: [number, number][] = [];
    // The first round warms up both paths.
    while (rates.length <= runs) rates.push(await entrant.sender.ask('startRates', short ? 1000 : 10_000));
    const [direct, triggered] = [0, 1].map((at) => Math.round(median(rates.slice(1).map((each) => each[at]!)))) as [
      number,
      number,
    ];
    print(
      `Quorate, runs started by events: ${count(triggered)}/s, and by ${IN_FLIGHT} concurrent start() calls: ${count(direct)}/s (${(triggered / direct).toFixed(2)}×, target 0.8×)`,
    );
    await leave(entrant);
  }
  if (wants('event-waits')) {
    const entrant = await enter('Quorate', 'event_waits');
    await Promise.all([entrant.worker.ask('openEvents', true), entrant.sender.ask('openEvents', false)]);
    await eventLatency(entrant, short ? 3 : 100);
    for (const total of [100, size.sleeping]) {
      await entrant.sender.ask('putWaiting', total);
      // A worker polls less often once it has been idle for 30 seconds.
      await sleep(3.5 * size.idleMs);
      const [, statements] = await entrant.worker.ask('idle', 2 * size.idleMs);
      const latencyMs = await eventLatency(entrant, short ? 5 : 100);
      print(
        `Quorate with ${count(total)} runs in waitFor(): ${latencyMs.toFixed(1)} ms from append() to the next step, ${statements.toFixed(2)} idle statements/s`,
      );
    }
    await leave(entrant);
  }
  if (wants('find')) await benchFind(urlOf('postgres'), short ? [1000, 10_000] : [10_000, 1_000_000], print);
  await server.stop();
  const rows: Record<string, Omit<Figure, 'samples'>> = {
    throughput: {
      label: `runs of ${STEPS} steps, ${IN_FLIGHT} in flight`,
      unit: 'runs/s',
      better: 'higher',
      targets: { Quorate: 5 },
    },
    alone: { label: `one run of ${STEPS} steps`, unit: 'ms', better: 'lower', targets: { Quorate: 1 } },
    signal: { label: 'from signal() to the next step', unit: 'ms', better: 'lower', targets: { Quorate: 1 } },
    output: { label: 'from emit() to a reader in another process (target: 20 ms)', unit: 'ms', better: 'lower' },
    chunks: { label: 'chunks of one step', unit: 'chunks/s', better: 'higher', targets: { Quorate: 2 } },
    children: {
      label: `a parent with ${count(size.children)} children`,
      unit: 'ms',
      better: 'lower',
      targets: { Quorate: 3 },
    },
  };
  if (samples.size > 0)
    print(`\n${table([...samples].map(([row, each]) => againstBestPeer({ ...rows[row]!, samples: each })))}`);
  return 0;
}
