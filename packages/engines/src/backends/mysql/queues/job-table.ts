/**
 * Changes jobs with single statements. The store opens no transaction, because a worker that is paused inside one would
 * keep its locks for hours.
 *
 * Jobs are found by a read that takes no locks. A statement then reaches each of them by a unique key, and checks again
 * that it qualifies. A locking search would lock gaps, which block and deadlock the application's transactions.
 */
import { assert } from '@quorate/patterns/base';
import type { JobStage } from '../../support/queues/queue-stages.ts';
import type { Query } from '../client.ts';
import { bytes, INSERT, withoutSafeUpdates } from '../expressions.ts';
import type { Tables } from '../schema.ts';
import type { Assignments } from './transitions.ts';

/**
 * The size limit of one value in a {@link Given} table. MariaDB gives a column of literals a 16-bit length, and
 * silently truncates a longer value, or crashes.
 */
export const GIVEN_MAX_BYTES = 65_000;

export type Constants = Readonly<Record<string, string>>;

/**
 * A derived table of literal values, named `given` in SQL, with a row for each job that a statement concerns. Its first
 * column, `wanted`, has the job's `seq` or `id`, as `by` says.
 */
export interface Given {
  readonly by: 'seq' | 'id';
  /** The names of the columns that follow the first column, `wanted`. */
  readonly columns?: readonly string[];
  /** The table's rows, of which there must be at least one. Strings are sent as bytes, and undefined as null. */
  readonly rows: readonly (readonly (string | number | undefined)[])[];
}

export const bySeq = (seqs: readonly number[]): Given => ({ by: 'seq', rows: seqs.map((seq) => [seq]) });

export const byId = (ids: readonly string[]): Given => ({ by: 'id', rows: [...new Set(ids)].map((id) => [id]) });

/**
 * MySQL needs the keyword `row` before each row of `values`, and MariaDB does not. Only MySQL executes this SQL
 * comment.
 */
const ROW = '/*!80019 row*/';

/**
 * SQL for the derived table `given`. It avoids `json_table`, which MySQL rejects in an update if the connection has no
 * current database.
 */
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
  /** The most jobs to select among those that meet `where`. Default: all. */
  readonly limit?: number;
}

export class JobTable {
  readonly query: Query;
  readonly tables: Tables;
  /** The name of the queue, as a parameter. */
  readonly queue: Buffer;
  /** The primary key of the only job that this object may reach. Set by `forJob`. */
  #seq: number | undefined;

  constructor(query: Query, tables: Tables, queue: string) {
    this.query = query;
    this.tables = tables;
    this.queue = bytes(queue);
  }

  /**
   * Returns a `JobTable` whose statements find only the job `id`, by its primary key. Use it in a transaction. If a
   * statement found the job through the index of ids, MariaDB would also lock the index gap before the job. That would
   * block inserts of other jobs until the commit.
   */
  async forJob(id: string): Promise<JobTable> {
    const sql = `select seq from ${this.tables.queueJob} force index (by_id) where id = ? limit 1`;
    const [row] = (await this.query(sql, [bytes(id)])).rows;
    const table = new JobTable(this.query, this.tables, this.queue.toString());
    table.#seq = row && Number(row['seq']);
    return table;
  }

  /** A `from` clause, with its `where`, that reads one stage in index order. Its only parameter is the queue. */
  inStage(stage: JobStage): string {
    const place = stage === 'ready' || stage === 'suspect' ? '' : ' and place = 0';
    return `${this.tables.queueJob} force index (by_stage) where queue = ? and stage = '${stage}'${place}`;
  }

  /** A `from` clause, with its `where`, that reads the `given` jobs in order. `parameters` returns its parameters. */
  joined(given: Given): string {
    const index = given.by === 'seq' || this.#seq !== undefined ? 'primary' : 'by_id';
    const only = this.#seq === undefined ? '' : ` and seq = ${this.#seq}`;
    return `${tableOf(given)} straight_join ${this.tables.queueJob} force index (${index}) on ${given.by} = wanted${only} where queue = ?`;
  }

  parameters(given: Given): unknown[] {
    return [...parametersOf(given), this.queue];
  }

  /**
   * Returns the table references for an `update` or `delete` of the selected jobs. A derived table, `picked`, locks
   * those jobs, and is joined with their rows. `picked` also evaluates each assignment of `set` on the old row, as the
   * column `next_<name>`, because a multi-table update evaluates its own assignments in an undefined order.
   */
  picked({ given, where, skipsLocked, limit = given.rows.length }: Selection, set: Assignments = {}): string {
    const columns = Object.entries(set).map(([column, value]) => `, ${value} as next_${column}`);
    return `(select seq as picked_seq${columns.join('')} from ${this.joined(given)} and ${where}
limit ${limit} for update${skipsLocked ? ' skip locked' : ''}) picked
straight_join ${this.tables.queueJob} force index (primary) on seq = picked_seq`;
  }

  /**
   * Applies the assignments `set` to the selected jobs. Returns the number of changed jobs.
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

  /**
   * Like `update`, but changes nothing unless the queue's epoch is still `epoch`. It advances the epoch, so only one of
   * several concurrent calls succeeds.
   */
  async updateInEpoch(
    epoch: number,
    selection: Selection,
    set: Assignments,
    constants: Constants = {},
  ): Promise<number> {
    const { queue } = this.tables;
    // The queue's row is joined last. If it came before the jobs, MySQL would update only the first job.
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
