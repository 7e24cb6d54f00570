/** The program of a caller or a worker. */
import type { Address } from '../queue/address.ts';
import { serve } from '../rpc.ts';
import { type Counts, type Pass, startCounting } from './counter.ts';
import { openPeer } from './peers.ts';
import { openQuorate } from './quorate.ts';
import { ROWS, type Row, type Subject, type Workload } from './rows.ts';

/** How much slower Quorate's clock runs in a row with fixed batch sizes. */
const SLOWDOWN = 100;

const realNow = performance.now;
let row: Row;
let workload: Workload;
let calls = 0;
let collected = 0;
let handled = 0;
let awaited: { readonly count: number; readonly resolve: () => void } | undefined;
let stopWorking: () => unknown;
let stopCounting: () => Partial<Counts>;

function onHandled(): void {
  if (++handled === awaited?.count) awaited.resolve();
}

const hasFixedBatches = ({ worker, callers }: Row): boolean => worker !== 'live' && (worker ?? callers) !== undefined;

/** On a busy machine, handlers would seem slow and get smaller batches, and polls and renewals would add requests. */
function slowDownClock(): void {
  if (performance.now !== realNow) return;
  const originMs = Date.now() - performance.now() / SLOWDOWN;
  performance.now = () => realNow.call(performance) / SLOWDOWN;
  Date.now = () => Math.floor(originMs + performance.now());
}

function withExtraPromises(inner: Workload, count: number): Workload {
  const call = (index: number): Promise<unknown> => {
    for (let made = 0; made < count; made++) void Promise.resolve();
    return inner.call(index);
  };
  return { ...inner, call };
}

/** Makes the calls from `start` to before `end`. They come in waves of a fixed size, unless the row is live. */
async function callRange(start: number, end: number, call: Workload['call']): Promise<void> {
  const { callers = 1, worker } = row;
  let next = start;
  if (worker === 'live' || callers === 1) {
    const loop = async (): Promise<void> => {
      while (next < end) await call(next++);
    };
    await Promise.all(Array.from({ length: callers }, loop));
  }
  while (next < end) await Promise.all(Array.from({ length: Math.min(callers, end - next) }, () => call(next++)));
}

const functions = {
  /** Returns whether the subject has a worker. */
  async open(subject: Subject, address: Address): Promise<boolean> {
    row = ROWS[subject.row];
    calls = 0;
    collected = 0;
    handled = 0;
    workload = await (subject.peer === undefined ? openQuorate : openPeer)(subject, address);
    if (subject.extraPromises !== undefined) workload = withExtraPromises(workload, subject.extraPromises);
    if (subject.peer === undefined && hasFixedBatches(row)) slowDownClock();
    return row.worker !== undefined && workload.work !== undefined;
  },
  async call(count: number): Promise<void> {
    calls += count;
    await callRange(calls - count, calls, workload.call);
  },
  async collect(): Promise<void> {
    if (workload.collect !== undefined) await callRange(collected, calls, workload.collect);
    collected = calls;
  },
  async startWorking(): Promise<void> {
    stopWorking = await workload.work!(onHandled);
  },
  async stopWorking(): Promise<void> {
    await stopWorking();
  },
  /** Waits until `count` operations have been handled in all. */
  async handled(count: number): Promise<void> {
    if (handled < count) await new Promise<void>((resolve) => (awaited = { count, resolve }));
  },
  startCounting(pass: Pass): void {
    stopCounting = startCounting(pass);
  },
  stopCounting: (): Partial<Counts> => stopCounting(),
  async close(): Promise<void> {
    await workload.close?.();
  },
};

export type ProcessFunctions = typeof functions;

serve(functions);
