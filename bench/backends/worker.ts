/** The program of a contender's worker process. */
import { serve } from '../rpc.ts';
import { nowMs } from '../workflows/output.ts';
import { type Library, openSystem } from './libraries.ts';
import type { Setup, System } from './system.ts';

let system: System;
let handled = 0;
let handledAtMs = 0;
let awaited: { readonly count: number; readonly resolve: () => void } | undefined;

function onHandled(): void {
  handledAtMs = nowMs();
  if (++handled === awaited?.count) awaited.resolve();
}

const functions = {
  async open(library: Library, setup: Setup): Promise<void> {
    system = await openSystem(library, { ...setup, onHandled });
  },
  async listen(id: string, steps: number): Promise<void> {
    await system.listen!(id, steps);
  },
  /** Waits until `count` jobs, events and signals have been handled in all. Returns the time of the last. */
  async handled(count: number): Promise<number> {
    if (handled < count) await new Promise<void>((resolve) => (awaited = { count, resolve }));
    if (handled > count) throw new Error(`the worker has handled ${handled} items instead of ${count}`);
    return handledAtMs;
  },
};

export type WorkerFunctions = typeof functions;

serve(functions);
