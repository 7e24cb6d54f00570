import type { Clock } from '@quorate/env';
import type { DueQuery } from '../../ports/due-work.ts';
import { ModelQueues } from '../queue-model/model-queues.ts';
import { QueueModel } from '../queue-model/queue-model.ts';
import { MemoryJobTable } from './memory-job-table.ts';

/** The two clocks are rounded and read at different moments, so their difference varies by less than this. */
const ROUNDING_MS = 2;

/** Job queues within one process. Delays and claims follow the monotonic clock. */
export class MemoryQueues extends ModelQueues {
  readonly #clock: Clock;
  readonly #startedAt: number;
  /** The wall time at which the time of the model was 0. It is kept, so that every read reports the same times. */
  #originMs: number = Number.NEGATIVE_INFINITY;
  /** Only the queues that contain jobs or are paused. */
  readonly #tables = new Map<string, MemoryJobTable>();

  constructor(clock: Clock) {
    super();
    this.#clock = clock;
    this.#startedAt = clock.monotonic();
  }

  protected transact<T>(queue: string, _access: 'read' | 'write', work: (model: QueueModel) => T): T {
    const table = this.#tables.get(queue) ?? new MemoryJobTable();
    const wallMs = this.#wallMs();
    const result = work(new QueueModel(table, wallMs - this.#originMs, wallMs));
    if (table.isUsed) this.#tables.set(queue, table);
    else this.#tables.delete(queue);
    return result;
  }

  /** Reads the wall clock, and moves the origin if that clock has been set. */
  #wallMs(): number {
    // The process may have been suspended between its first reads of the two clocks.
    for (let isRepeat = false; ; isRepeat = true) {
      const wallMs = Math.floor(this.#clock.wall());
      const originMs = wallMs - Math.floor(this.#clock.monotonic() - this.#startedAt);
      if (Math.abs(originMs - this.#originMs) <= ROUNDING_MS && wallMs >= this.#originMs) return wallMs;
      if (!isRepeat) continue;
      this.#originMs = originMs;
      return wallMs;
    }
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
