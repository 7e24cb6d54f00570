/** Job queues in PostgreSQL. `statements.ts` has the SQL, and `tables.ts` the stored format. */
import type {
  ClaimedQueueJob,
  FinishedJobState,
  NewQueueJob,
  QueueClaim,
  QueueClaimRequest,
  QueueCounts,
  QueueExchange,
  QueueExtension,
  QueueJobState,
  QueueRetention,
  QueueSettlement,
  QueueStore,
  StoredQueueJob,
} from '../../../ports/queue-store.ts';
import type { EngineEnv } from '../../../runtime/async/time.ts';
import type { Warnings } from '../../../runtime/warnings.ts';
import type { LeaseConnection } from '../../sql/lease-connection.ts';
import { AddBatcher } from '../../support/add-batcher.ts';
import { CLAIM_MAX, invalidCursor } from '../../support/queue-limits.ts';
import { isFinished } from '../../support/queue-stages.ts';
import { type PostgresClient, type Query, queryOf } from '../client.ts';
import { queryWithin } from '../driver/in-transaction.ts';
import { isNull } from '../driver/rows.ts';
import type { Tables } from '../schema.ts';
import type { Wakeups } from '../wakeups.ts';
import { ScanFloors } from './floors.ts';
import { QueueStatements, STORED_STATES } from './statements.ts';

export interface PostgresQueueOptions {
  readonly env: EngineEnv;
  readonly warnings: Warnings;
  readonly client: PostgresClient;
  readonly connection: LeaseConnection<PostgresClient>;
  readonly tables: Tables;
  readonly wakeups: Wakeups;
}

const CURSOR = /^([a-z-]+) (-?\d{1,7}) (\d{4,5}-\d\d-\d\dT[\d:.+-]+) (\d{1,18})$/;

type ClaimedRow = Pick<ClaimedQueueJob, 'id' | 'data' | 'attempt' | 'crashes'> &
  Record<'key' | 'options', string | null>;

interface StoredRow extends ClaimedRow, Record<'progress' | 'result' | 'error', string | null> {
  readonly state: QueueJobState;
  readonly priority: number;
  readonly added: number;
  readonly started: number | null;
  readonly due: number;
  readonly cursor?: string;
}

const listIn = <T>(column: unknown): T[] => (isNull(column) ? [] : JSON.parse(column as string));

const isPlain = ({ key, dedupeKey, delayMs, runAtMs }: NewQueueJob): boolean =>
  delayMs === 0 && (key ?? dedupeKey ?? runAtMs) === undefined;

const claimedOf = ({ id, data, attempt, crashes, key, options }: ClaimedRow): ClaimedQueueJob => ({
  id,
  data,
  attempt,
  crashes,
  key: key ?? undefined,
  options: options ?? undefined,
});

const storedOf = (row: StoredRow): StoredQueueJob => ({
  ...claimedOf(row),
  state: row.state,
  priority: row.priority,
  addedAtMs: row.added,
  runAtMs: row.state === 'delayed' ? row.due : undefined,
  startedAtMs: row.started ?? undefined,
  finishedAtMs: isFinished(row.state) ? row.due : undefined,
  progress: row.progress ?? undefined,
  result: row.result ?? undefined,
  error: row.error === null ? undefined : JSON.parse(row.error),
});

/** Escapes JSON text to ASCII. A character that the database's encoding lacks would fail a whole batch, forever. */
const ascii = (json: string | undefined): string | undefined =>
  json?.replace(/[^ -~]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);

/** The parameter that the statements call `GIVEN`. */
function byId(claims: readonly (QueueClaim | QueueSettlement)[]): string {
  const entries = claims.map((each) => {
    const entry = {
      claimId: each.claimId,
      progress: ascii(each.progress),
      kind: 'kind' in each ? each.kind : undefined,
      delay: 'delayMs' in each ? each.delayMs : undefined,
      result: 'result' in each ? ascii(each.result) : undefined,
      error: 'error' in each ? ascii(JSON.stringify(each.error)) : undefined,
    };
    return `${JSON.stringify(each.id)}:${JSON.stringify(entry)}`;
  });
  return `{${entries}}`;
}

export class PostgresQueues implements QueueStore<PostgresClient> {
  readonly #sql: QueueStatements;
  readonly #floors: ScanFloors;
  readonly #warnings: Warnings;
  /** For the application's calls. No statement is prepared, because the table's size changes faster than its plans. */
  readonly #query: Query;
  /** For workers. These can use the reserved connection. */
  readonly #workerQuery: Query;
  readonly #renewalQuery: Query;
  readonly #batcher: AddBatcher;
  readonly #wakeups: Wakeups;

  constructor({ env, warnings, client, connection, tables, wakeups }: PostgresQueueOptions) {
    this.#sql = new QueueStatements(tables);
    this.#warnings = warnings;
    this.#query = queryOf(client, 'client', { warnings });
    this.#workerQuery = queryOf(client, 'client', { warnings, route: connection.route('other') });
    this.#floors = new ScanFloors(env, this.#workerQuery, this.#sql.probe());
    this.#batcher = new AddBatcher(env, (queue, jobs) => this.#add(queue, jobs));
    this.#renewalQuery = queryOf(client, 'client', { warnings, route: connection.route('renewal') });
    this.#wakeups = wakeups;
  }

  add(queue: string, jobs: readonly NewQueueJob[], tx?: PostgresClient): Promise<readonly string[]> {
    return tx === undefined ? this.#batcher.add(queue, jobs) : this.#add(queue, jobs, tx);
  }

  async #add(queue: string, jobs: readonly NewQueueJob[], tx?: PostgresClient): Promise<readonly string[]> {
    const query = tx === undefined ? this.#query : queryWithin(tx, this.#warnings);
    const [row] = await query(...this.#insertion(queue, jobs));
    if (tx === undefined) this.#wakeups.notify(queue);
    else this.#wakeups.notifyAfterTransaction(queue);
    const kept = listIn<{ dedupe_key: string; id: string }>(row?.['kept']);
    const ids = new Map<string | undefined, string>(kept.map((each) => [each.dedupe_key, each.id]));
    return jobs.map(({ id, dedupeKey }) => ids.get(dedupeKey) ?? id);
  }

  #insertion(queue: string, jobs: readonly NewQueueJob[]): Parameters<Query> {
    const [first] = jobs;
    if (jobs.length === 1 && isPlain(first!))
      return [this.#sql.addPlain(), [queue, first!.id, first!.priority, first!.data, first!.options ?? null]];
    const rows = jobs.map((job) => ({
      id: job.id,
      key: job.key,
      key_limit: job.keyConcurrentMax,
      dedupe_key: job.dedupeKey,
      replaces: job.replaces,
      priority: job.priority,
      delay: job.delayMs,
      run_at: job.runAtMs,
      options: job.options,
    }));
    const statement = this.#sql.add(jobs.some(({ dedupeKey }) => dedupeKey !== undefined));
    return [statement, [queue, JSON.stringify(rows), `[${jobs.map(({ data }) => data)}]`]];
  }

  async exchange(
    queue: string,
    settlements: readonly QueueSettlement[],
    claim?: QueueClaimRequest,
  ): Promise<QueueExchange> {
    if (claim?.isRepeat === true) {
      const [row] = await this.#workerQuery(this.#sql.reclaim(), [queue, claim.claimId, claim.ttlMs]);
      const jobs = listIn<ClaimedRow>(row?.['jobs']).map(claimedOf);
      if (jobs.length > 0) return { ...(await this.exchange(queue, settlements)), jobs };
    }
    const wanted = claim && [
      claim.claimId,
      claim.ttlMs,
      Math.min(claim.limit, CLAIM_MAX),
      claim.acceptsSuspect ? 1 : 0,
    ];
    const statement = this.#sql.exchange(settlements.length > 0, claim !== undefined, this.#floors.of(queue));
    const [row = {}] = await this.#workerQuery(statement, [queue, byId(settlements), ...(wanted ?? [])]);
    // This worker will not take the jobs that it has returned or unblocked.
    if (claim === undefined && settlements.length > 0) this.#wakeups.notify(queue);
    const settled = new Set(listIn<string>(row['settled']));
    const claimed = new Map(listIn<ClaimedRow>(row['jobs']).map((job) => [job.id, job]));
    this.#floors.exchanged(queue, claimed.size);
    return {
      jobs: listIn<string>(row['ids']).map((id) => claimedOf(claimed.get(id)!)),
      rejected: settlements.filter(({ id }) => !settled.has(id)).map(({ id }) => id),
      dueInMs: isNull(row['due']) ? undefined : Math.max(0, Number(row['due'])),
    };
  }

  async extend(queue: string, claims: readonly QueueClaim[], ttlMs: number): Promise<QueueExtension> {
    const [row] = await this.#renewalQuery(this.#sql.extend(), [queue, byId(claims), ttlMs]);
    const held = listIn<{ id: string; cancelling: boolean }>(row?.['held']);
    const ids = new Set(held.map(({ id }) => id));
    return {
      lost: claims.filter(({ id }) => !ids.has(id)).map(({ id }) => id),
      cancelled: held.filter(({ cancelling }) => cancelling).map(({ id }) => id),
    };
  }

  async completeWithin(
    tx: PostgresClient,
    queue: string,
    claim: QueueClaim,
    result: string | undefined,
    idleMaxMs?: number,
  ): Promise<boolean> {
    const given = byId([{ ...claim, kind: 'complete', result }]);
    return (await queryWithin(tx, this.#warnings)(this.#sql.settle(idleMaxMs), [queue, given])).length > 0;
  }

  async maintain(queue: string, { keepMs, keepDeadMs }: QueueRetention): Promise<boolean> {
    const [row] = await this.#workerQuery(this.#sql.maintain(this.#floors.of(queue)), [queue, keepMs, keepDeadMs]);
    return row?.['more'] === true;
  }

  cancel(queue: string, ids: readonly string[]): Promise<number> {
    return this.#change(this.#sql.cancel(), queue, JSON.stringify(ids));
  }

  redrive(queue: string, which: readonly string[] | number): Promise<number> {
    return this.#change(this.#sql.redrive(typeof which !== 'number'), queue, JSON.stringify(which));
  }

  async #change(statement: string, queue: string, which: string): Promise<number> {
    const count = Number((await this.#query(statement, [queue, which]))[0]?.['count']);
    if (count > 0) this.#wakeups.notify(queue);
    return count;
  }

  async purge(queue: string, state: FinishedJobState, limit: number): Promise<number> {
    return Number((await this.#query(this.#sql.purge(state), [queue, limit]))[0]?.['count']);
  }

  async setPaused(queue: string, isPaused: boolean): Promise<void> {
    await this.#query(this.#sql.setPaused(), [queue, isPaused]);
    if (!isPaused) this.#wakeups.notify(queue);
  }

  async get(queue: string, ids: readonly string[]): Promise<readonly StoredQueueJob[]> {
    const [row] = await this.#query(this.#sql.get(), [queue, JSON.stringify(ids)]);
    return listIn<StoredRow>(row?.['jobs']).map(storedOf);
  }

  async list(queue: string, state: QueueJobState, limit: number, cursor?: string): ReturnType<QueueStore['list']> {
    const [, stored, ...position] = CURSOR.exec(cursor ?? '') ?? [];
    if (cursor !== undefined && !STORED_STATES[state].includes(stored!)) throw invalidCursor(cursor);
    const statement = this.#sql.list(state, isFinished(state), stored);
    const [row] = await this.#query(statement, [queue, limit + 1, ...position]);
    const found = listIn<StoredRow>(row?.['jobs']);
    return {
      jobs: found.slice(0, limit).map(storedOf),
      next: found.length > limit ? found[limit - 1]!.cursor : undefined,
    };
  }

  async counts(queue: string, limit: number): Promise<QueueCounts> {
    const [row = {}] = await this.#query(this.#sql.counts(), [queue, limit]);
    const count = (state: QueueJobState): number => Number(row[state]);
    return {
      waiting: count('waiting'),
      delayed: count('delayed'),
      running: count('running'),
      completed: count('completed'),
      dead: count('dead'),
      cancelled: count('cancelled'),
      isPaused: row['paused'] === true,
    };
  }

  async names(): Promise<readonly string[]> {
    return (await this.#query(this.#sql.names())).map((row) => row['name'] as string);
  }

  wakeups(queue: string, signal: AbortSignal): AsyncIterable<void> {
    return this.#wakeups.listen(queue, signal);
  }
}
