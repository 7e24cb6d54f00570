/**
 * The queue model's `JobTable` in SQLite. An instance serves one call on one queue. A job's row id is the sort position
 * that the job got from `nextPosition` when it was added.
 *
 * Long payloads have a table of their own, because SQLite rewrites a whole row when any column changes. A short payload
 * is stored in its job's record, which saves a page in each commit that adds a job.
 */
import { haveSameTerms, type Job, termKeys } from '../../queue-model/job.ts';
import {
  indexKeys,
  JOB_INDEXES,
  type JobIndex,
  type JobList,
  type JobRange,
  type JobTable,
  type JobValues,
} from '../../queue-model/job-table.ts';
import type { KeyRange } from '../../support/queues/job-index.ts';
import type { Sql } from '../driver/connection.ts';
import { decodeJob, encodeJob, type JobRow } from './job-record.ts';

const INLINE_MAX_LENGTH = 512;

const forEachIndex = (text: (range: string, index: JobIndex) => string): Record<string, string> =>
  Object.fromEntries(
    JOB_INDEXES.map((index) => [index, text(`quorate_job where queue = ? and ${index} >= ? and ${index} < ?`, index)]),
  );

const SCAN = forEachIndex((range, index) => `select record from ${range} order by ${index} limit ?`);
const SCAN_REVERSED = forEachIndex((range, index) => `select record from ${range} order by ${index} desc limit ?`);
const COUNT = forEachIndex((range) => `select count(*) as count from (select 1 from ${range} limit ?)`);
const LAST_POSITION = `select max(ifnull((select value from quorate_counter where name = 'job'), 0),
  ifnull((select max(seq) from quorate_job), 0)) as last`;
const UPDATE =
  'update quorate_job set stage = ?, turn = ?, dedupe = ?, record = ?, result = ifnull(?, result) where seq = ?';
/**
 * A cheaper `UPDATE` for jobs without a key or dedupe key. It omits the columns `turn` and `dedupe`, because SQLite
 * opens the index of every column that a statement assigns.
 */
const UPDATE_STAGE = 'update quorate_job set stage = ?, record = ?, result = ifnull(?, result) where seq = ?';
const INSERT =
  'insert into quorate_job (stage, turn, dedupe, record, result, seq, queue, id) values (?, ?, ?, ?, ?, ?, ?, ?)';

const DELETE_DATA = 'delete from quorate_job_data where seq = ?';

const TERMS = 'quorate_job_term where queue = ? and key >= ? and key < ?';
/** Reads a counter that increases whenever any job appends to its output. Readers in other processes poll it. */
export const OUTPUT_COUNT = "select value from quorate_counter where name = 'output'";
const COUNT_OUTPUT =
  "insert into quorate_counter values ('output', 1) on conflict (name) do update set value = value + 1";

const seqOf = (job: Job): number => Number.parseInt(job.seq, 16);

export class SqliteJobTable implements JobTable {
  readonly #sql: Sql;
  readonly #queue: string;
  /** A cache of the job rows that this instance has read or written, by job id. */
  readonly #rows = new Map<string, JobRow>();
  #position: number | undefined;
  /**
   * Whether `finish` must save the counter of sort positions. True once this instance has written a job whose sort
   * position may differ from its row id. `nextPosition` continues from the saved counter or the highest row id,
   * whichever is greater. Without the counter, it could return that job's position again.
   */
  #needsCounter = false;

  constructor(sql: Sql, queue: string) {
    this.#sql = sql;
    this.#queue = queue;
  }

  get isPaused(): boolean {
    return this.#sql.get('select 1 from quorate_paused where queue = ?', this.#queue) !== undefined;
  }

  set isPaused(isPaused: boolean) {
    const text = isPaused ? 'replace into quorate_paused values (?)' : 'delete from quorate_paused where queue = ?';
    this.#sql.run(text, this.#queue);
  }

  nextPosition(): number {
    this.#position = (this.#position ?? this.#sql.get<{ last: number }>(LAST_POSITION)!.last) + 1;
    return this.#position;
  }

  /**
   * Saves the last result of `nextPosition` in a counter that all queues share. Call it after the last change.
   *
   * The write is skipped if this instance has only added jobs whose sort position is their row id. `nextPosition` also
   * reads the highest row id, so it will not reuse those positions.
   */
  finish(): void {
    if (this.#needsCounter && this.#position !== undefined)
      this.#sql.run("replace into quorate_counter values ('job', ?)", this.#position);
  }

  get(id: string): Job | undefined {
    const row = this.#sql.get<{ record: string }>(
      'select record from quorate_job where id = ? and queue = ?',
      id,
      this.#queue,
    );
    return row && this.#parse(row);
  }

  put(job: Job, values?: JobValues): void {
    const { stage, turn = null, dedupe = null } = indexKeys(job);
    const data = values?.data;
    const stored = data === undefined ? this.#read(job.id) : this.#rows.get(job.id);
    const isLong = data !== undefined && data.length > INLINE_MAX_LENGTH;
    const row = { job, data: isLong ? undefined : (data ?? stored?.data) };
    const record = encodeJob(row);
    const result = values?.result ?? null;
    const seq = seqOf(job);
    const before = stored?.job;
    const isNew = before === undefined && data !== undefined;
    const isInStageOnly = before !== undefined && (turn ?? dedupe ?? before.key ?? before.dedupe) === undefined;
    if (isNew) this.#sql.run(INSERT, stage!, turn, dedupe, record, result, seq, this.#queue, job.id);
    else if (isInStageOnly) this.#sql.run(UPDATE_STAGE, stage!, record, result, seq);
    else this.#sql.run(UPDATE, stage!, turn, dedupe, record, result, seq);
    if (isLong) this.#sql.run('replace into quorate_job_data values (?, ?)', seq, data);
    else if (data !== undefined && !isNew && stored?.data === undefined) this.#sql.run(DELETE_DATA, seq);
    if (values?.result === null) this.#sql.run('update quorate_job set result = null where seq = ?', seq);
    this.#replaceTerms(before, job);
    this.#rows.set(job.id, row);
    this.#needsCounter ||= !isNew || job.place !== job.seq;
  }

  value(id: string, name: keyof JobValues): string | undefined {
    const inline = name === 'data' ? this.#read(id)?.data : undefined;
    if (inline !== undefined) return inline;
    const text =
      name === 'data'
        ? 'select data as value from quorate_job_data where seq = ?'
        : 'select result as value from quorate_job where seq = ?';
    return this.#sql.get<{ value: string | null }>(text, this.#rowOf(id))?.value ?? undefined;
  }

  putRecord(id: string, list: JobList, position: number, record: string): void {
    this.#sql.run('insert into quorate_job_list values (?, ?, ?, ?)', this.#rowOf(id), list, position, record);
    if (list === 'output') this.#sql.run(COUNT_OUTPUT);
  }

  dropRecords(id: string, list: JobList, before: number): void {
    this.#sql.run(
      'delete from quorate_job_list where seq = ? and list = ? and position < ?',
      this.#rowOf(id),
      list,
      before,
    );
  }

  record(id: string, list: JobList, position: number): string {
    const text = 'select record from quorate_job_list where seq = ? and list = ? and position = ?';
    return this.#sql.get<{ record: string }>(text, this.#rowOf(id), list, position)!.record;
  }

  delete(id: string): void {
    const row = this.#read(id);
    if (row === undefined) return;
    const seq = seqOf(row.job);
    this.#sql.run('delete from quorate_job where seq = ?', seq);
    if (row.data === undefined) this.#sql.run(DELETE_DATA, seq);
    this.#sql.run('delete from quorate_job_list where seq = ?', seq);
    this.#replaceTerms(row.job, undefined);
    this.#rows.delete(id);
  }

  scan({ index, from, to }: JobRange, limit: number, isReversed = false): Job[] {
    const text = (isReversed ? SCAN_REVERSED : SCAN)[index]!;
    return this.#sql.all<{ record: string }>(text, this.#queue, from, to, limit).map((row) => this.#parse(row));
  }

  count({ index, from, to }: JobRange, limit: number): number {
    const bound = Math.min(limit, Number.MAX_SAFE_INTEGER);
    return this.#sql.get<{ count: number }>(COUNT[index]!, this.#queue, from, to, bound)!.count;
  }

  scanTerms({ from, to, isReversed }: KeyRange, limit: number): string[] {
    const text = `select key from ${TERMS} order by key ${isReversed ? 'desc' : 'asc'} limit ?`;
    return this.#sql.all<{ key: string }>(text, this.#queue, from, to, limit).map(({ key }) => key);
  }

  countTerms({ from, to }: KeyRange, limit: number): number {
    const text = `select count(*) as count from (select 1 from ${TERMS} limit ?)`;
    return this.#sql.get<{ count: number }>(text, this.#queue, from, to, limit)!.count;
  }

  #replaceTerms(before: Job | undefined, after: Job | undefined): void {
    if (haveSameTerms(before, after)) return;
    const outdated = new Set(termKeys(before));
    for (const key of termKeys(after))
      if (!outdated.delete(key)) this.#sql.run('insert into quorate_job_term values (?, ?)', this.#queue, key);
    for (const key of outdated)
      this.#sql.run('delete from quorate_job_term where queue = ? and key = ?', this.#queue, key);
  }

  #parse({ record }: { readonly record: string }): Job {
    const row = decodeJob(record);
    this.#rows.set(row.job.id, row);
    return row.job;
  }

  #read(id: string): JobRow | undefined {
    return this.#rows.get(id) ?? (this.get(id) && this.#rows.get(id));
  }

  #rowOf(id: string): number | null {
    const job = this.#read(id)?.job;
    return job === undefined ? null : seqOf(job);
  }
}
