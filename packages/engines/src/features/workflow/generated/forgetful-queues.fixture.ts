/** The queue store of the memory backend, for one queue, with a way to lose its last writes. */
import type { Clock } from '@quorate/env';
import { MemoryJobTable } from '../../../backends/memory/memory-job-table.ts';
import type { Job } from '../../../backends/queue-model/job.ts';
import type { JobValues } from '../../../backends/queue-model/job-table.ts';
import { ModelQueues } from '../../../backends/queue-model/model-queues.ts';
import { QueueModel } from '../../../backends/queue-model/queue-model.ts';
import { TICKET_QUEUE } from '../storage/format/run.ts';

interface Change {
  readonly id: string;
  readonly before: Job | undefined;
  readonly values: JobValues;
}

class UndoTable extends MemoryJobTable {
  changes: Change[] = [];

  override put(job: Job, values?: JobValues): void {
    const { id } = job;
    const old = { data: this.value(id, 'data'), result: this.value(id, 'result') ?? null };
    this.changes.push({ id, before: this.get(id), values: old });
    super.put(job, values);
  }

  /** A failover may bring them back. Meanwhile, the job itself keeps reads from them. */
  override dropRecords(): void {}

  undo(changes: readonly Change[]): void {
    for (const { id, before, values } of changes.toReversed()) {
      // Otherwise a lost record would come back if the store accepted the one after it.
      for (const list of ['journal', 'inbox'] as const)
        for (let position = before?.[list] ?? 0; position < (this.get(id)![list] ?? 0); position++)
          this.putRecord(id, list, position, '[]');
      if (before === undefined) this.delete(id);
      else super.put(before, values);
    }
  }
}

export class ForgetfulQueues extends ModelQueues {
  readonly #clock: Clock;
  readonly #queue: string;
  readonly #table = new UndoTable();
  /** A failover leaves them as they are, as if they were on another server. */
  readonly #tickets = new MemoryJobTable();
  readonly #writes: Change[][] = [];
  #hasLostWrites = false;

  constructor(clock: Clock, queue: string) {
    super();
    this.#clock = clock;
    this.#queue = queue;
  }

  /** The number of calls that have changed something. */
  get writes(): number {
    return this.#writes.length;
  }

  /** Whether a failover has lost any write. */
  get hasLostWrites(): boolean {
    return this.#hasLostWrites;
  }

  /** Whether any step has a ticket in the line of a limit. */
  get hasTickets(): boolean {
    const model = new QueueModel(this.#tickets, Math.floor(this.#clock.wall()));
    const { waiting, delayed, running } = model.counts(1);
    return waiting + delayed + running > 0;
  }

  /** The jobs that exist, in the order of their creation. */
  get jobs(): Job[] {
    const created = this.#writes.flat().filter(({ before }) => before === undefined);
    return created.map(({ id }) => this.#table.get(id)!);
  }

  /** Returns a record of a list, if it has been written and no failover has lost it. */
  record(id: string, list: 'journal' | 'inbox', position: number): string | undefined {
    return position < (this.#table.get(id)?.[list] ?? 0) ? this.#table.record(id, list, position) : undefined;
  }

  payload(id: string): string | undefined {
    return this.#table.value(id, 'data');
  }

  result(id: string): string | undefined {
    return this.#table.value(id, 'result');
  }

  /** Keeps only the first `writes`, like a replica that is promoted while it lags. */
  rollBackTo(writes: number): void {
    this.#hasLostWrites ||= this.#writes.length > writes;
    while (this.#writes.length > writes) this.#table.undo(this.#writes.pop()!);
  }

  protected transact<T>(queue: string, _access: 'read' | 'write', work: (model: QueueModel) => T): T {
    const nowMs = Math.floor(this.#clock.wall());
    if (queue === TICKET_QUEUE) return work(new QueueModel(this.#tickets, nowMs));
    // A worker also polls for schedules, and there are none.
    if (queue !== this.#queue) return work(new QueueModel(new MemoryJobTable(), nowMs));
    const table = this.#table;
    const result = work(new QueueModel(table, nowMs));
    if (table.changes.length > 0) this.#writes.push(table.changes.splice(0));
    return result;
  }

  async names(): Promise<readonly string[]> {
    return [this.#queue];
  }
}
