import type { Clock } from '@quorate/env';
import type { DueQuery } from '../../ports/due-work.ts';
import { ModelQueues } from '../queue-model/model-queues.ts';
import { QueueModel } from '../queue-model/queue-model.ts';
import { MemoryJobTable } from './memory-job-table.ts';

/** Job queues within one process. Delays and claims follow the monotonic clock. */
export class MemoryQueues extends ModelQueues {
  readonly #clock: Clock;
  readonly #startedAt: number;
  /** Only the queues that contain jobs or are paused. */
  readonly #tables = new Map<string, MemoryJobTable>();

  constructor(clock: Clock) {
    super();
    this.#clock = clock;
    this.#startedAt = clock.monotonic();
  }

  protected transact<T>(queue: string, _access: 'read' | 'write', work: (model: QueueModel) => T): T {
    const table = this.#tables.get(queue) ?? new MemoryJobTable();
    const now = Math.floor(this.#clock.monotonic() - this.#startedAt);
    const result = work(new QueueModel(table, now, Math.floor(this.#clock.wall())));
    if (table.isUsed) this.#tables.set(queue, table);
    else this.#tables.delete(queue);
    return result;
  }

  /** Calls `read` with the model of a queue, which it must not change. */
  inspect<T>(queue: string, read: (model: QueueModel) => T): T {
    return this.transact(queue, 'read', read);
  }

  due(query: DueQuery & { readonly kind: 'queue' | 'retention' }): number {
    return this.transact(query.name, 'read', (model) => model.answer(query));
  }

  async announceReply(queue: string): Promise<void> {
    this.notifyOutputs(queue);
  }

  async names(): Promise<readonly string[]> {
    return [...this.#tables.keys()];
  }
}
