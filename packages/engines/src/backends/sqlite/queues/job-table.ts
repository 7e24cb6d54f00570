/**
 * The jobs of one queue, for one call. A job's row id is the position at which it was added. Payloads have a table of
 * their own, because SQLite rewrites a whole row when any column changes.
 */
import type { Job } from '../../queue-model/job.ts';
import {
  indexKeys,
  JOB_INDEXES,
  type JobIndex,
  type JobRange,
  type JobTable,
  type JobValues,
} from '../../queue-model/job-table.ts';
import type { Sql } from '../driver/connection.ts';
import { decodeJob, encodeJob } from './job-record.ts';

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
/** SQLite opens the index of every column that an update names. */
const UPDATE_STAGE = 'update quorate_job set stage = ?, record = ?, result = ifnull(?, result) where seq = ?';
const INSERT =
  'insert into quorate_job (stage, turn, dedupe, record, result, seq, queue, id) values (?, ?, ?, ?, ?, ?, ?, ?)';

const seqOf = (job: Job): number => Number.parseInt(job.seq, 16);

export class SqliteJobTable implements JobTable {
  readonly #sql: Sql;
  readonly #queue: string;
  /** The jobs that this call has read or written, as they are stored. */
  readonly #jobs = new Map<string, Job>();
  #position: number | undefined;
  /** Whether a stored position may be above every row id. */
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

  /** Stores the last position, which all queues share. Call it at the end. A plain `add` saves that page. */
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
    const [record, result, seq] = [encodeJob(job), values?.result ?? null, seqOf(job)];
    const before = this.#jobs.get(job.id);
    const isNew = before === undefined && values?.data !== undefined;
    const isInStageOnly = before !== undefined && (turn ?? dedupe ?? before.turn ?? before.dedupe) === undefined;
    if (isNew) this.#sql.run(INSERT, stage!, turn, dedupe, record, result, seq, this.#queue, job.id);
    else if (isInStageOnly) this.#sql.run(UPDATE_STAGE, stage!, record, result, seq);
    else this.#sql.run(UPDATE, stage!, turn, dedupe, record, result, seq);
    if (values?.data !== undefined) this.#sql.run('replace into quorate_job_data values (?, ?)', seq, values.data);
    this.#jobs.set(job.id, job);
    this.#needsCounter ||= !isNew || job.place !== job.seq;
  }

  value(id: string, name: keyof JobValues): string | undefined {
    const text =
      name === 'data'
        ? 'select data as value from quorate_job_data where seq = ?'
        : 'select result as value from quorate_job where seq = ?';
    return this.#sql.get<{ value: string | null }>(text, this.#rowOf(id))?.value ?? undefined;
  }

  putRecord(id: string, list: 'journal' | 'inbox', position: number, record: string): void {
    this.#sql.run('insert into quorate_job_list values (?, ?, ?, ?)', this.#rowOf(id), list, position, record);
  }

  record(id: string, list: 'journal' | 'inbox', position: number): string {
    const text = 'select record from quorate_job_list where seq = ? and list = ? and position = ?';
    return this.#sql.get<{ record: string }>(text, this.#rowOf(id), list, position)!.record;
  }

  delete(id: string): void {
    const seq = this.#rowOf(id);
    this.#sql.run('delete from quorate_job where seq = ?', seq);
    this.#sql.run('delete from quorate_job_data where seq = ?', seq);
    this.#sql.run('delete from quorate_job_list where seq = ?', seq);
    this.#jobs.delete(id);
  }

  scan({ index, from, to }: JobRange, limit: number, isReversed = false): Job[] {
    const text = (isReversed ? SCAN_REVERSED : SCAN)[index]!;
    return this.#sql.all<{ record: string }>(text, this.#queue, from, to, limit).map((row) => this.#parse(row));
  }

  count({ index, from, to }: JobRange, limit: number): number {
    const bound = Math.min(limit, Number.MAX_SAFE_INTEGER);
    return this.#sql.get<{ count: number }>(COUNT[index]!, this.#queue, from, to, bound)!.count;
  }

  #parse({ record }: { readonly record: string }): Job {
    const job = decodeJob(record);
    this.#jobs.set(job.id, job);
    return job;
  }

  #rowOf(id: string): number | null {
    const job = this.#jobs.get(id) ?? this.get(id);
    return job === undefined ? null : seqOf(job);
  }
}
