/** The program of a caller or a worker. */
import type { Address } from '../queue/site.ts';
import { serve } from '../rpc.ts';
import { type Counts, type Pass, startCounting } from './counter.ts';
import { openQuorate } from './quorate.ts';
import type { Backend, RowName, Workload } from './rows.ts';

export interface Subject {
  readonly row: RowName;
  readonly backend: Backend;
  /** Set to measure Quorate in another checkout. */
  readonly checkout?: string | undefined;
}

let workload: Workload;
let calls = 0;
let handled = 0;
let awaited: { readonly count: number; readonly resolve: () => void } | undefined;
let stopWorking: () => unknown;
let stopCounting: () => Partial<Counts>;

function onHandled(): void {
  if (++handled === awaited?.count) awaited.resolve();
}

const functions = {
  async open({ row, backend, checkout }: Subject, address: Address): Promise<void> {
    workload = await openQuorate(row, backend, address, checkout);
  },
  async call(count: number, callers: number): Promise<void> {
    const end = calls + count;
    const loop = async (): Promise<void> => {
      while (calls < end) await workload.call(calls++);
    };
    await Promise.all(Array.from({ length: callers }, loop));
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
};

export type ProcessFunctions = typeof functions;

serve(functions);
