import { haveSameTerms, type Job, termKeys } from '../queue-model/job.ts';
import {
  indexKeys,
  JOB_INDEXES,
  type JobIndex,
  type JobList,
  type JobRange,
  type JobTable,
  type JobValues,
} from '../queue-model/job-table.ts';
import type { KeyRange } from '../support/queues/job-index.ts';
import { SortedIndex } from './sorted-index.ts';

interface Row {
  job: Job;
  keys: Partial<Record<JobIndex, string | undefined>>;
  data?: string | undefined;
  result?: string | undefined;
  /** The records by their positions. */
  journal?: Map<number, string>;
  inbox?: Map<number, string>;
  output?: Map<number, string>;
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
  readonly #terms = new SortedIndex<string>();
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
    const before = this.#rows.get(job.id);
    this.#replaceTerms(before?.job, job);
    const row = before ?? { job, keys: {} };
    this.#rows.set(job.id, row);
    row.job = job;
    row.data = values?.data ?? row.data;
    row.result = values?.result === null ? undefined : (values?.result ?? row.result);
    this.#reindex(row, indexKeys(job));
  }

  value(id: string, name: keyof JobValues): string | undefined {
    return this.#rows.get(id)?.[name];
  }

  putRecord(id: string, list: JobList, position: number, record: string): void {
    const row = this.#rows.get(id)!;
    row[list] ??= new Map();
    row[list].set(position, record);
  }

  dropRecords(id: string, list: JobList, before: number): void {
    const records = this.#rows.get(id)![list];
    for (let position = before - 1; records?.delete(position) === true;) position--;
  }

  record(id: string, list: JobList, position: number): string {
    return this.#rows.get(id)![list]!.get(position)!;
  }

  delete(id: string): void {
    const row = this.#rows.get(id)!;
    this.#replaceTerms(row.job, undefined);
    this.#reindex(row, {});
    this.#rows.delete(id);
  }

  scan({ index, from, to }: JobRange, limit: number, isReversed?: boolean): Job[] {
    return this.#indexes[index].scan(from, to, limit, isReversed).map(({ job }) => job);
  }

  count({ index, from, to }: JobRange): number {
    return this.#indexes[index].count(from, to);
  }

  scanTerms({ from, to, isReversed }: KeyRange, limit: number): string[] {
    return this.#terms.scan(from, to, limit, isReversed);
  }

  countTerms({ from, to }: KeyRange): number {
    return this.#terms.count(from, to);
  }

  #replaceTerms(before: Job | undefined, after: Job | undefined): void {
    if (haveSameTerms(before, after)) return;
    for (const key of termKeys(before)) this.#terms.delete(key);
    for (const key of termKeys(after)) this.#terms.add(key, key);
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
