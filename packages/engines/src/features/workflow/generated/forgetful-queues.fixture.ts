/** The queue store of the memory backend, for one queue, with a way to lose its last writes. */
import type { Clock } from '@quorate/env';
import { MemoryJobTable } from '../../../backends/memory/memory-job-table.ts';
import type { Job } from '../../../backends/queue-model/job.ts';
import type { JobValues } from '../../../backends/queue-model/job-table.ts';
import { ModelQueues } from '../../../backends/queue-model/model-queues.ts';
import { QueueModel } from '../../../backends/queue-model/queue-model.ts';

class UndoTable extends MemoryJobTable {
  changes: { readonly id: string; readonly before: Job | undefined }[] = [];

  override put(job: Job, values?: JobValues): void {
    this.changes.push({ id: job.id, before: this.get(job.id) });
    super.put(job, values);
  }

  undo(changes: UndoTable['changes']): void {
    for (const { id, before } of changes.toReversed()) {
      // Otherwise a lost record would come back if the store accepted the one after it.
      for (const list of ['journal', 'inbox'] as const)
        for (let position = before?.[list] ?? 0; position < (this.get(id)![list] ?? 0); position++)
          this.putRecord(id, list, position, '[]');
      if (before === undefined) this.delete(id);
      else super.put(before);
    }
  }
}

export class ForgetfulQueues extends ModelQueues {
  readonly #clock: Clock;
  readonly #queue: string;
  readonly #table = new UndoTable();
  readonly #writes: UndoTable['changes'][] = [];

  constructor(clock: Clock, queue: string) {
    super();
    this.#clock = clock;
    this.#queue = queue;
  }

  /** The number of calls that have changed something. */
  get writes(): number {
    return this.#writes.length;
  }

  /** The jobs that exist, in the order of their creation. */
  get jobs(): Job[] {
    const created = this.#writes.flat().filter(({ before }) => before === undefined);
    return created.map(({ id }) => this.#table.get(id)!);
  }

  /** Keeps only the first `writes`, like a replica that is promoted while it lags. */
  rollBackTo(writes: number): void {
    while (this.#writes.length > writes) this.#table.undo(this.#writes.pop()!);
  }

  protected transact<T>(queue: string, _access: 'read' | 'write', work: (model: QueueModel) => T): T {
    if (queue !== this.#queue) throw new RangeError(`this store has only the queue ${this.#queue}, not ${queue}`);
    const table = this.#table;
    const result = work(new QueueModel(table, Math.floor(this.#clock.wall())));
    if (table.changes.length > 0) this.#writes.push(table.changes.splice(0));
    return result;
  }

  async names(): Promise<readonly string[]> {
    return [this.#queue];
  }
}
