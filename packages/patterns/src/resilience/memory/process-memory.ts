/** The memory budgets of this process, which follow the limit of its heap. */
import { MemoryBudgets } from './memory-budgets.ts';

const MIB = 2 ** 20;
/** The reported limit includes up to this much for new objects, which cannot hold anything for long. */
const YOUNG_GENERATION_BYTES = 96 * MIB;
/** For a runtime that does not report its limit. */
const UNKNOWN_LIMIT_BYTES = 1024 * MIB;

interface Host {
  readonly process?: {
    getBuiltinModule?(name: 'node:v8'): { getHeapStatistics?(): { readonly heap_size_limit: number } } | undefined;
  };
}

function heapLimitBytes(): number {
  const v8 = (globalThis as Host).process?.getBuiltinModule?.('node:v8');
  const limit = v8?.getHeapStatistics?.().heap_size_limit || UNKNOWN_LIMIT_BYTES;
  return Math.max(limit - YOUNG_GENERATION_BYTES, limit / 4);
}

let budgets: MemoryBudgets | undefined;

/** Returns the budgets of this process. They refer to their holders weakly, because a cache is never closed. */
export function processMemory(): MemoryBudgets {
  budgets ??= new MemoryBudgets(heapLimitBytes(), (holder) => new WeakRef(holder));
  return budgets;
}
