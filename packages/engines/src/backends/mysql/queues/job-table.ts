/**
 * Changes jobs with single statements. The store opens no transaction, because a worker that is paused inside one would
 * keep its locks for hours.
 *
 * Jobs are found by a read that takes no locks. A statement then reaches each of them by a unique key, and checks again
 * that it qualifies. A locking search would lock gaps, which block and deadlock the application's transactions.
 */
import { assert } from '@quorate/patterns/base';
import type { JobStage } from '../../support/queue-stages.ts';
import type { Query } from '../client.ts';
import { bytes, INSERT, withoutSafeUpdates } from '../expressions.ts';
import type { Tables } from '../schema.ts';
import type { Assignments } from './transitions.ts';

/**
 * MariaDB gives a column of literals a 16-bit length. It cuts a longer value silently, or crashes. So a value of
 * `given` must stay below this size.
 */
export const GIVEN_MAX_BYTES = 65_000;

export type Constants = Readonly<Record<string, string>>;

/** The table `given`, with a row for each job. Its first column, `wanted`, identifies the job. */
export interface Given {
  readonly by: 'seq' | 'id';
  /** The names of the other columns. */
  readonly columns?: readonly string[];
  /** At least one row. Strings are sent as bytes, and undefined as null. */
  readonly rows: readonly (readonly (string | number | undefined)[])[];
}

export const bySeq = (seqs: readonly number[]): Given => ({ by: 'seq', rows: seqs.map((seq) => [seq]) });

export const byId = (ids: readonly string[]): Given => ({ by: 'id', rows: [...new Set(ids)].map((id) => [id]) });

/** Only MySQL needs this word before each row of `values`, and only MySQL reads this comment. */
const ROW = '/*!80019 row*/';

/** The definition of `given`. MySQL rejects `json_table` in an update if the connection has no current database. */
export function tableOf({ columns = [], rows }: Given): string {
  const first = ['wanted', ...columns].map((name) => `? as ${name}`).join(', ');
  return `(select ${first}${rows.length > 1 ? ` union all values ${Array(rows.length - 1).fill(`${ROW}(?)`)}` : ''}) given`;
}

export function parametersOf({ rows }: Given): unknown[] {
  const [first = [], ...others] = rows.map((row) =>
    row.map((value) => (typeof value === 'string' ? bytes(value) : (value ?? null))),
  );
  const fits = (value: unknown): boolean => !Buffer.isBuffer(value) || value.length <= GIVEN_MAX_BYTES;
  assert(first.every(fits) && others.every((row) => row.every(fits)), 'a value is too large for a derived table');
  return [...first, ...others];
}

export interface Selection {
  readonly given: Given;
  readonly where: string;
  /** The parameters of `where`. */
  readonly values?: readonly unknown[];
  /** Whether to leave out jobs that another transaction has locked, instead of waiting for it. */
  readonly skipsLocked?: boolean;
  /** Takes only the first jobs that qualify. */
  readonly limit?: number;
}

export class JobTable {
  readonly query: Query;
  readonly tables: Tables;
  /** The name of the queue, as a parameter. */
  readonly queue: Buffer;
  /** Set if it concerns only one job. See `forJob`. */
  #seq: number | undefined;

  constructor(query: Query, tables: Tables, queue: string) {
    this.query = query;
    this.tables = tables;
    this.queue = bytes(queue);
  }

  /**
   * Returns a table for a transaction that changes one job, and reaches it by its primary key. Through the index of
   * ids, MariaDB would also lock the gap before the job, and block other jobs from being added until the commit.
   */
  async forJob(id: string): Promise<JobTable> {
    const sql = `select seq from ${this.tables.queueJob} force index (by_id) where id = ? limit 1`;
    const [row] = (await this.query(sql, [bytes(id)])).rows;
    const table = new JobTable(this.query, this.tables, this.queue.toString());
    table.#seq = row && Number(row['seq']);
    return table;
  }

  /** What follows `from` to read one stage in index order. Its parameter is the queue. */
  inStage(stage: JobStage): string {
    const place = stage === 'ready' || stage === 'suspect' ? '' : ' and place = 0';
    return `${this.tables.queueJob} force index (by_stage) where queue = ? and stage = '${stage}'${place}`;
  }

  /** What follows `from` to read the given jobs in order. `parameters` returns its parameters. */
  joined(given: Given): string {
    const index = given.by === 'seq' || this.#seq !== undefined ? 'primary' : 'by_id';
    const only = this.#seq === undefined ? '' : ` and seq = ${this.#seq}`;
    return `${tableOf(given)} straight_join ${this.tables.queueJob} force index (${index}) on ${given.by} = wanted${only} where queue = ?`;
  }

  parameters(given: Given): unknown[] {
    return [...parametersOf(given), this.queue];
  }

  /**
   * Locks the selected jobs and joins their rows. The derived table `picked` has their new values, because the order
   * of the assignments in a multi-table update is undefined.
   */
  picked({ given, where, skipsLocked, limit = given.rows.length }: Selection, set: Assignments = {}): string {
    const columns = Object.entries(set).map(([column, value]) => `, ${value} as next_${column}`);
    return `(select seq as picked_seq${columns.join('')} from ${this.joined(given)} and ${where}
limit ${limit} for update${skipsLocked ? ' skip locked' : ''}) picked
straight_join ${this.tables.queueJob} force index (primary) on seq = picked_seq`;
  }

  /**
   * Returns the number of changed jobs.
   *
   * @param constants Columns that get the same value in all jobs. These values may be of any size.
   */
  async update(selection: Selection, set: Assignments, constants: Constants = {}): Promise<number> {
    if (selection.given.rows.length === 0) return 0;
    const sql = `update ${this.picked(selection, set)} set ${assignments(set, constants)}`;
    return (await this.query(withoutSafeUpdates(sql), this.#parametersWith(selection, constants))).count;
  }

  #parametersWith({ given, values = [] }: Selection, constants: Constants): unknown[] {
    return [...this.parameters(given), ...values, ...Object.values(constants).map(bytes)];
  }

  /** Like `update`, but only if the queue's epoch is unchanged. It advances the epoch, so one such call succeeds. */
  async updateInEpoch(
    epoch: number,
    selection: Selection,
    set: Assignments,
    constants: Constants = {},
  ): Promise<number> {
    const { queue } = this.tables;
    // The queue's row is joined last. If it comes before the list, MySQL updates only the first job.
    const sql = `update (select name as seen from ${queue} where name = ? and epoch = ${epoch} limit 1 for update) unchanged
straight_join ${this.picked(selection, set)}
straight_join ${queue} force index (primary) on name = seen set epoch = ${epoch + 1}, ${assignments(set, constants)}`;
    const { count } = await this.query(withoutSafeUpdates(sql), [
      this.queue,
      ...this.#parametersWith(selection, constants),
    ]);
    return Math.max(0, count - 1);
  }

  async currentEpoch(): Promise<number> {
    const { query, tables, queue } = this;
    const [row] = (await query(`select epoch from ${tables.queue} where name = ? limit 1`, [queue])).rows;
    if (row === undefined) await query(`${INSERT} ignore into ${tables.queue} (name) values (?)`, [queue]);
    return Number(row?.['epoch'] ?? 0);
  }

  async delete(selection: Selection): Promise<number> {
    if (selection.given.rows.length === 0) return 0;
    const sql = `delete ${this.tables.queueJob} from ${this.picked(selection)}`;
    return (await this.query(withoutSafeUpdates(sql), this.#parametersWith(selection, {}))).count;
  }
}

const assignments = (set: Assignments, constants: Constants): string =>
  [
    ...Object.keys(set).map((column) => `${column} = next_${column}`),
    ...Object.keys(constants).map((column) => `${column} = ?`),
  ].join(', ');
