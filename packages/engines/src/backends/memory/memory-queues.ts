import type { Clock } from '@quorate/env';
import type { DueQuery } from '../../ports/due-work.ts';
import { ModelQueues } from '../queue-model/model-queues.ts';
import { QueueModel } from '../queue-model/queue-model.ts';
import { MemoryJobTable } from './memory-job-table.ts';

/**
 * The wall clock and the monotonic clock are rounded and read at different moments, so their difference varies by up to
 * this much. A larger change means that the wall clock has been set.
 */
const ROUNDING_MS = 2;

/** Job queues within one process. Delays and claims follow the monotonic clock. */
export class MemoryQueues extends ModelQueues {
  readonly #clock: Clock;
  readonly #startedAt: number;
  /**
   * The wall time at which the `now` of `QueueModel` was 0. It converts the due times of jobs to wall times. It is
   * cached, so that rounding does not change those times from one read to the next.
   */
  #originMs: number = Number.NEGATIVE_INFINITY;
  /** The table of each queue, by name. A queue has an entry only while it contains jobs or is paused. */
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

  /** Reads the wall clock. If that clock has been set since the last read, it also updates `#originMs`. */
  #wallMs(): number {
    // A pause of the process between reading the two clocks looks like a clock change. So both are read a second time
    // before `#originMs` is updated.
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
