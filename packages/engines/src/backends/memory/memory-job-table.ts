import type { Job } from '../queue-model/job.ts';
import {
  indexKeys,
  JOB_INDEXES,
  type JobIndex,
  type JobRange,
  type JobTable,
  type JobValues,
} from '../queue-model/job-table.ts';
import { SortedIndex } from './sorted-index.ts';

interface Row {
  job: Job;
  keys: Partial<Record<JobIndex, string | undefined>>;
  data?: string | undefined;
  result?: string | undefined;
  journal?: string[];
  inbox?: string[];
}

/** The jobs of one queue within a process. */
export class MemoryJobTable implements JobTable {
  isPaused = false;
  readonly #rows = new Map<string, Row>();
  readonly #indexes: Record<JobIndex, SortedIndex<Row>> = {
    stage: new SortedIndex(),
    turn: new SortedIndex(),
    dedupe: new SortedIndex(),
  };
  #position = 0;

  get isUsed(): boolean {
    return this.#rows.size > 0 || this.isPaused;
  }

  nextPosition(): number {
    return ++this.#position;
  }

  get(id: string): Job | undefined {
    return this.#rows.get(id)?.job;
  }

  put(job: Job, values?: JobValues): void {
    const row = this.#rows.get(job.id) ?? { job, keys: {} };
    this.#rows.set(job.id, row);
    row.job = job;
    row.data = values?.data ?? row.data;
    row.result = values?.result ?? row.result;
    this.#reindex(row, indexKeys(job));
  }

  value(id: string, name: keyof JobValues): string | undefined {
    return this.#rows.get(id)?.[name];
  }

  putRecord(id: string, list: 'journal' | 'inbox', position: number, record: string): void {
    const row = this.#rows.get(id)!;
    row[list] ??= [];
    row[list][position] = record;
  }

  record(id: string, list: 'journal' | 'inbox', position: number): string {
    return this.#rows.get(id)![list]![position]!;
  }

  delete(id: string): void {
    this.#reindex(this.#rows.get(id)!, {});
    this.#rows.delete(id);
  }

  scan({ index, from, to }: JobRange, limit: number, isReversed?: boolean): Job[] {
    return this.#indexes[index].scan(from, to, limit, isReversed).map(({ job }) => job);
  }

  count({ index, from, to }: JobRange): number {
    return this.#indexes[index].count(from, to);
  }

  #reindex(row: Row, keys: Row['keys']): void {
    for (const index of JOB_INDEXES) {
      const [before, after] = [row.keys[index], keys[index]];
      if (before === after) continue;
      if (before !== undefined) this.#indexes[index].delete(before);
      if (after !== undefined) this.#indexes[index].add(after, row);
    }
    row.keys = keys;
  }
}
