/** The measurements. Each starts with an empty queue. */
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { median } from '../core/report.ts';
import { perSecond, type Timing } from '../engines/measure.ts';
import { postgresConfig } from './address.ts';
import { CONTENDERS, type Contender, type NewJob, type QueueClient } from './contenders.ts';
import type { Site } from './site.ts';
import type { Workers } from './workers.ts';

export interface Rig {
  readonly site: Pick<Site, 'kind' | 'address' | 'withEmptyQueue' | 'analyze'>;
  readonly workers: Workers;
  readonly print: (text: string) => void;
}

export const BULK = 1000;
export const CALLERS = 20;
/** In a warm-up, one call of `addMany` counts as this many calls. */
const CALLS_PER_BULK = 200;
const POLL_MS = 20;
/** The pause between two jobs on an idle queue. */
const IDLE_MS = 20;
const MIB = 2 ** 20;

type JobOf = (number: number) => NewJob;

const plain: JobOf = (number) => ({ data: { number } });

async function fill(client: QueueClient, count: number, jobOf: JobOf = plain): Promise<void> {
  for (let from = 0; from < count; from += BULK)
    await client.addMany(Array.from({ length: Math.min(BULK, count - from) }, (_, at) => jobOf(from + at)));
}

/** Starts the workers, and returns the jobs per second until `count` have been acknowledged. */
async function drain(
  { site, workers }: Rig,
  contender: Contender,
  client: QueueClient,
  { jobs: count, keepMs }: Backlog,
  onProgress?: (handled: number) => Promise<void>,
): Promise<number> {
  await site.analyze();
  await workers.send({ kind: 'open', contender: CONTENDERS.indexOf(contender), address: site.address });
  const startedAt = performance.now();
  for (let { handled } = await workers.send({ kind: 'work', keepMs }); handled < count;) {
    await sleep(POLL_MS);
    ({ handled } = await workers.send({ kind: 'report' }));
    await onProgress?.(handled);
  }
  while (await client.hasRunning()) await sleep(POLL_MS / 4);
  const rate = (count / (performance.now() - startedAt)) * 1000;
  const { handled } = await workers.send({ kind: 'close' });
  if (handled !== count) throw new Error(`${contender.name} ran ${handled} jobs instead of ${count}`);
  return rate;
}

export interface Backlog {
  readonly jobs: number;
  /** The number of keys that the jobs are spread over. */
  readonly keys?: number;
  /** The number of jobs in front of them, which wait for a delayed job of their key. */
  readonly blocked?: number;
  /** The option of Quorate's workers. */
  readonly keepMs?: number | undefined;
}

export const measureDrain = (
  rig: Rig,
  contender: Contender,
  { jobs, keys, blocked = 0, ...rest }: Backlog,
): Promise<number> =>
  rig.site.withEmptyQueue(contender, async (client) => {
    await fill(client, blocked, (number) => ({
      ...plain(number),
      key: 'blocked',
      delayMs: number === 0 ? 3_600_000 : 0,
    }));
    await fill(client, jobs, keys === undefined ? plain : (number) => ({ ...plain(number), key: `${number % keys}` }));
    return drain(rig, contender, client, { jobs, ...rest });
  });

/** Returns the calls of `add` per second. It receives the number of the job. */
export async function addsPerSecond(
  callers: number,
  timing: Timing,
  add: (number: number) => Promise<unknown>,
): Promise<number> {
  let added = 0;
  return (await perSecond(callers, timing, () => add(added++)))[0];
}

/** Returns the jobs per second for one caller, for concurrent callers, and in bulk. */
export const measureAdding = ({ site }: Rig, contender: Contender, timing: Timing): Promise<number[]> =>
  site.withEmptyQueue(contender, async (client) => {
    const inBulk = { ...timing, warmUpCalls: Math.ceil(timing.warmUpCalls / CALLS_PER_BULK) };
    return [
      await addsPerSecond(1, timing, (number) => client.add(plain(number))),
      await addsPerSecond(CALLERS, timing, (number) => client.add(plain(number))),
      (await addsPerSecond(1, inBulk, () => fill(client, BULK))) * BULK,
    ];
  });

/** Returns the median time from calling `add` to the handler. The worker has its own connections in this process. */
export const measureLatency = ({ site }: Rig, contender: Contender, forMs: number): Promise<number> =>
  site.withEmptyQueue(contender, async (producer) => {
    const worker = await contender.open(site.address);
    let onJob = (): void => {};
    await worker.work(() => onJob());
    await sleep(100);
    const samples: number[] = [];
    for (const until = performance.now() + forMs; samples.length < 3 || performance.now() < until;) {
      await sleep(IDLE_MS);
      const handled = new Promise<number>((resolve) => {
        onJob = () => resolve(performance.now());
      });
      const startedAt = performance.now();
      await producer.add(plain(samples.length));
      samples.push((await handled) - startedAt);
    }
    await worker.close();
    return median(samples);
  });

/** Drains a large backlog, and prints the rate and the heap of the workers after each fifth. */
export const reportBacklog = (rig: Rig, contender: Contender, jobs: number): Promise<void> =>
  rig.site.withEmptyQueue(contender, async (client) => {
    await fill(client, jobs);
    const startedAt = performance.now();
    await client.inspect?.();
    rig.print(`  counting up to 100,000 and listing: ${Math.round(performance.now() - startedAt)} ms`);
    let last: { readonly handled: number; readonly at: number } | undefined;
    let parts = 1;
    const rate = await drain(rig, contender, client, { jobs }, async (handled) => {
      last ??= { handled, at: performance.now() };
      if (handled < (parts * jobs) / 5) return;
      const recent = ((handled - last.handled) / (performance.now() - last.at)) * 1000;
      last = { handled, at: performance.now() };
      const { heapBytes } = await rig.workers.send({ kind: 'weigh' });
      rig.print(`  ${20 * parts++}%: ${Math.round(recent)} jobs/s, heap ${(heapBytes / MIB).toFixed(1)} MiB`);
    });
    rig.print(`  in all: ${Math.round(rate)} jobs/s`);
  });

export interface PacedLoad {
  readonly forMs: number;
  readonly jobsPerSecond: number;
  /** The size of the backlog that is drained before and at the end. */
  readonly burst: number;
}

/**
 * Adds jobs at a fixed rate while a transaction keeps PostgreSQL from removing old row versions. It prints the rate,
 * the
 * time from `add` to the handler and the heap after each tenth, and how fast a burst drains at the start and the end.
 */
export const reportLongTransaction = (rig: Rig, contender: Contender, load: PacedLoad): Promise<void> =>
  rig.site.withEmptyQueue(contender, async (client) => {
    const { site, workers, print } = rig;
    const holder = new pg.Client(postgresConfig(site.address));
    await holder.connect();
    await holder.query('begin isolation level repeatable read; select txid_current()');
    await workers.send({ kind: 'open', contender: CONTENDERS.indexOf(contender), address: site.address });
    await workers.send({ kind: 'work' });
    let added = 0;
    /** Returns the milliseconds until the workers have handled all jobs. */
    const addAndWait = async (count: number, pollMs: number): Promise<number> => {
      const startedAt = performance.now();
      await fill(client, count);
      added += count;
      while ((await workers.send({ kind: 'report' })).handled < added) await sleep(pollMs);
      return performance.now() - startedAt;
    };
    const burst = async (): Promise<void> =>
      print(
        `  a burst is added and handled at ${Math.round((load.burst / (await addAndWait(load.burst, POLL_MS))) * 1000)} jobs/s`,
      );
    await burst();
    for (let part = 1; part <= 10; part++) {
      const [startedAt, before, waits] = [performance.now(), added, [] as number[]];
      for (let elapsedMs = 0; elapsedMs < load.forMs / 10; elapsedMs = performance.now() - startedAt) {
        const due = Math.floor((elapsedMs * load.jobsPerSecond) / 1000) - (added - before);
        if (due > 0) waits.push(await addAndWait(due, 2));
        await sleep(5 * POLL_MS);
      }
      const rate = Math.round(((added - before) / (performance.now() - startedAt)) * 1000);
      const { heapBytes } = await workers.send({ kind: 'weigh' });
      print(
        `  ${10 * part}%: ${rate} jobs/s, median wait ${median(waits).toFixed(1)} ms, heap ${(heapBytes / MIB).toFixed(1)} MiB`,
      );
    }
    await burst();
    await workers.send({ kind: 'close' });
    await holder.end();
  });
