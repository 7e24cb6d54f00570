/** The default bounds on what Quorate keeps in the heap. All features and coordinators of a process share them. */
import { MemoryBudget } from './memory-budget.ts';

/** The parts of one heap. */
export class MemoryBudgets {
  /** Copies that can be loaded again: cached values, idle actors and suspended runs. */
  readonly copies: MemoryBudget;
  /** Calls that have not ended, with their values. Further calls are refused. */
  readonly calls: MemoryBudget;
  /** Jobs and messages that are read before a handler can take them. */
  readonly readAhead: MemoryBudget;
  /** Messages and changes that an iterator has not read yet. */
  readonly unread: MemoryBudget;

  constructor(heapBytes: number, refer?: ConstructorParameters<typeof MemoryBudget>[1]) {
    this.copies = new MemoryBudget(heapBytes / 4, refer);
    this.calls = new MemoryBudget(heapBytes / 4, refer);
    this.readAhead = new MemoryBudget(heapBytes / 8, refer);
    this.unread = new MemoryBudget(heapBytes / 8, refer);
  }
}
