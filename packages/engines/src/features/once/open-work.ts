import { PendingSet } from '../../runtime/async/pending-set.ts';
import type { Context } from '../../runtime/context.ts';

/** The work of `once()` and of the idempotency middleware that is in flight in one coordinator. */
export class OpenWork {
  /** The record names whose work is running here. This still excludes duplicates after an outage has cost the claim. */
  readonly running: Set<string> = new Set();
  /** The record names whose work is done, but whose result is still being written in the background. */
  readonly unstored: Set<string> = new Set();
  /** The keys in use in each transaction of the application. A server lets a transaction claim the same key twice. */
  readonly keysByTransaction: Map<unknown, Set<string>> = new Map();
  /** HTTP requests whose handler is running or about to. Their server loses track of those whose client has left. */
  readonly requests: PendingSet<object> = new PendingSet();
  /** Work that runs in a transaction. It holds no lease, so `close()` would not otherwise wait for it. */
  readonly transactions: PendingSet<object> = new PendingSet();

  constructor({ shutdown }: Context<unknown>) {
    shutdown.join({ running: { requestsMs: this.requests }, stopping: this.transactions });
  }

  has(name: string): boolean {
    return this.running.has(name) || this.unstored.has(name);
  }

  track<T>(transaction: Promise<T>): Promise<T> {
    this.transactions.add(transaction);
    return transaction.finally(() => this.transactions.delete(transaction));
  }
}
