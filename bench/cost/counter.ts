/** Counts what this process allocates and sends. */
import { GCProfiler, getHeapStatistics, promiseHooks } from 'node:v8';
import { requestsSent } from '../engines/requests.ts';

export interface Counts {
  readonly bytes: number;
  readonly promises: number;
  readonly requests: number;
}

/** A promise hook makes V8 allocate more, so promises are counted in a pass of their own. */
export type Pass = 'allocation' | 'promises';

/** `total_allocated_bytes` overcounts, so this adds what each garbage collection freed to the growth of the heap. */
function countAllocation(): () => Partial<Counts> {
  const profiler = new GCProfiler();
  const requests = requestsSent();
  profiler.start();
  const usedBytes = getHeapStatistics().used_heap_size;
  return () => {
    let bytes = getHeapStatistics().used_heap_size - usedBytes;
    for (const { beforeGC, afterGC } of profiler.stop().statistics)
      bytes += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize;
    return { bytes, requests: requestsSent() - requests };
  };
}

function countPromises(): () => Partial<Counts> {
  let promises = 0;
  const stop = promiseHooks.onInit(() => void promises++);
  return () => {
    stop();
    return { promises };
  };
}

/** Starts counting. Returns a function that stops, and returns the counts of that pass. */
export const startCounting = (pass: Pass): (() => Partial<Counts>) =>
  pass === 'allocation' ? countAllocation() : countPromises();
