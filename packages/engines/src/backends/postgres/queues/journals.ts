/**
 * Journals, inboxes and outputs in PostgreSQL. Their records share one table, and a trigger deletes them with their
 * job. The last record of a journal or an output is never dropped.
 *
 * A job's row holds the length of its inbox and the totals of its signals. Posting a message and settling the job
 * therefore lock the same row, so a settlement cannot miss a concurrent message.
 */

import type { JobCondition } from '../../../ports/job-condition.ts';
import type {
  InboxResult,
  InboxWrite,
  JournalPage,
  JournalRead,
  JournalWrite,
  OutputWrite,
} from '../../../ports/journal-store.ts';
import { PAGE_MAX_BYTES, PAGE_RECORDS_MAX, pageOf } from '../../support/queues/journal-pages.ts';
import type { Query } from '../client.ts';
import type { BatchQuery } from '../driver/automatic-prepares.ts';
import { notifiedColumn } from '../notifications.ts';
import type { Tables } from '../schema.ts';
import type { Wakeups } from '../wakeups.ts';
import { meets } from './condition.ts';
import {
  after,
  ascii,
  FENCED,
  GIVEN,
  hasRecords,
  IN_QUEUE,
  idIn,
  idleTimeout,
  lacksKeyJobs,
  limit,
  NOW,
} from './fragments.ts';
import { listIn } from './rows.ts';
import { HAS_SLOT, LINE_TIME } from './tables.ts';

/**
 * Separates the records that are passed in one parameter. The records need no escaping, because JSON text cannot
 * contain this character.
 */
const SEPARATOR = '\u0001';

/** The prefix of the topic on which a queue's new output records are announced. The queue's name follows it. */
export const OUTPUTS = '\u0001emitted ';

export interface JournalQueries {
  /** Sends a worker's rare statements. */
  readonly worker: Query;
  /**
   * Sends a worker's frequent statements, as prepared statements if possible. Without preparation, a workflow run would
   * spend most of its time waiting for the server to plan them.
   */
  readonly workerBatch: BatchQuery;
  readonly applicationBatch: BatchQuery;
}

export class PostgresJournals {
  readonly #tables: Tables;
  readonly #wakeups: Wakeups;
  readonly #queries: JournalQueries;
  /** The SQL of the frequent statements, which is built only once. */
  readonly #sql: Readonly<Record<'append' | 'appendClosing' | 'post' | 'postBehind' | 'load', string>>;

  constructor(tables: Tables, wakeups: Wakeups, queries: JournalQueries) {
    this.#tables = tables;
    this.#wakeups = wakeups;
    this.#queries = queries;
    const held = `select json_agg(json_build_array(id, inbox, renews))::text as held from held`;
    const closed = `closed as (update ${tables.queueJob} set inbox_closed = true where ${idIn('held where closes')})`;
    this.#sql = {
      append: `with ${this.#appending()} ${held}`,
      appendClosing: `with ${this.#appending()}, ${closed} ${held}`,
      post: this.#posting(false),
      postBehind: this.#posting(true),
      load: this.#loading(),
    };
  }

  /**
   * Appends records to journals. Returns the job's inbox length for each write, or undefined if the write is refused.
   *
   * It also resets the jobs' `crashes`, and renews claims that have less than half of `ttlMs` left. `extend` may miss
   * these claims, because it skips locked jobs, and each append locks its job.
   */
  async append(queue: string, writes: readonly JournalWrite[], ttlMs: number): Promise<(number | undefined)[]> {
    const statement = writes.some(({ closesInbox }) => closesInbox) ? this.#sql.appendClosing : this.#sql.append;
    const [row] = await this.#queries.workerBatch(writes.length)(statement, [
      queue,
      ttlMs / 2,
      ...parametersOf(writes),
    ]);
    const lengths = new Map<string, number>();
    const due = new Set<string>();
    for (const [id, inbox, renews] of listIn<[string, number, boolean]>(row?.['held'])) {
      lengths.set(id, inbox);
      if (renews) due.add(id);
    }
    if (due.size > 0)
      await this.#queries.worker(this.#renewing(), [queue, claimsOf(writes.filter(({ id }) => due.has(id))), ttlMs]);
    return writes.map(({ id }) => lengths.get(id));
  }

  /**
   * Appends a journal record in an application's transaction. Returns whether it was stored.
   *
   * The write checks that the previous journal record and the inbox message `lastRead` exist. Above `read committed`,
   * that check fails if either was written after the transaction's snapshot. In that case, this method looks for both
   * on another connection. If they exist, it repeats the write without the check. That is safe, because a failover
   * that lost them after the lookup would also abort the transaction.
   */
  async appendWithin(query: Query, queue: string, write: JournalWrite, idleMaxMs: number): Promise<boolean> {
    const { queueJob } = this.#tables;
    const statement = `with ${this.#appending()}, progressed as (
  update ${queueJob} set crashes = 0 where ${idIn('held where renews')}
) select id, ${idleTimeout(idleMaxMs)} as timeout from stored`;
    const store = async (checksLists: boolean): Promise<boolean> =>
      (await query(statement, [queue, 0, ...parametersOf([write], checksLists)])).length > 0;
    if (await store(true)) return true;
    const { id, claimId, position, lastRead } = write;
    const hasSnapshot = `select id from ${queueJob} where id = $1 and last_claim = $2 and state = 'running'
  and current_setting('transaction_isolation') <> 'read committed'`;
    if ((await query(hasSnapshot, [id, claimId])).length === 0) return false;
    const follows = `select id from ${queueJob} job where id = $1 and ${hasRecords(this.#tables, '$2::int')}
  and ($3::int < 0 or ${this.#hasMessage('$3::int', '$4::text')})`;
    const rows = await this.#queries.worker(follows, [id, position, lastRead?.position ?? -1, lastRead?.record ?? '']);
    return rows.length > 0 && store(false);
  }

  /**
   * The CTEs that lock jobs (`held`) and insert their journal records (`stored`). `parametersOf` returns `$3` to `$5`.
   * The column `renews` is true if the job's claim expires within `$2` milliseconds, or if it has `crashes` to reset.
   *
   * Without the lock, another worker could claim a job before this write commits, and read its journal without the
   * record.
   */
  #appending(): string {
    const { queueJob, queueList } = this.#tables;
    return `held as materialized (
  select given.id, position, record, closes, inbox, renews from rows from (
    json_to_recordset($3::text::json) as (id text, claim text, position int, follows int, read_at int, closes boolean),
    unnest(string_to_array($4::text, chr(1))),
    unnest(string_to_array($5::text, chr(1)))
  ) as given (id, claim, position, follows, read_at, closes, record, last_read), lateral (
    select inbox, crashes > 0 or due_at < ${after('$2')} as renews from ${queueJob} job
    where job.id = given.id and last_claim = claim and ${IN_QUEUE} and state || '' = 'running' and not cancelling
      and ${hasRecords(this.#tables, 'follows')} and (read_at is null or ${this.#hasMessage('read_at', 'last_read')})
    for no key update
  ) locked
), stored as (
  insert into ${queueList} (id, list, position, record) select id, 'journal', position, record from held
  on conflict do nothing returning id
)`;
  }

  #hasMessage(position: string, record: string): string {
    return `(select record = ${record} from ${this.#tables.queueList} where id = job.id and list = 'inbox' and position = ${position})`;
  }

  #renewing(): string {
    return `update ${this.#tables.queueJob} set crashes = 0, due_at = greatest(due_at, ${after('$3')}) where ${FENCED}`;
  }

  /**
   * Appends records to outputs. The `for key share` lock keeps `maintain` from ending the claim before this write
   * commits. That weak lock does not wait for an open transaction of the run, and does not block renewals.
   */
  async appendOutput(queue: string, writes: readonly OutputWrite[]): Promise<boolean[]> {
    const { queueJob, queueList } = this.#tables;
    const statement = `with held as materialized (
  select id, (${GIVEN} -> id ->> 'position')::int as next, (${GIVEN} -> id ->> 'dropBefore')::int as first,
    coalesce((${this.#lastPosition('job.id', `'output'`)}) + 1, 0) as length
  from ${queueJob} job where ${FENCED} for key share
), stored as (
  insert into ${queueList} (id, list, position, record)
  select id, 'output', next, record from json_to_recordset($3::text::json) as given (id text, record text) join held using (id)
  where next = length on conflict do nothing
), dropped as (
  delete from ${queueList} where ctid = any (array(select old.ctid from held,
    lateral (select ctid from ${queueList} where id = held.id and list = 'output' and position < first offset 0) old where next = length))
) select id, ${notifiedColumn(this.#tables, { topic: `'${OUTPUTS}' || $1`, at: 4 })} from held where next <= length`;
    const checks = writes.map(({ id, claimId, position, dropBefore }) => [id, { claimId, position, dropBefore }]);
    const rows = await this.#queries.workerBatch(writes.length)(statement, [
      queue,
      JSON.stringify(Object.fromEntries(checks)),
      recordsOf(writes),
      ...this.#wakeups.parametersFor(OUTPUTS + queue),
    ]);
    this.#wakeups.wrote(OUTPUTS + queue, rows[0]);
    const accepted = new Set(rows.map(({ id }) => id));
    return writes.map(({ id }) => accepted.has(id));
  }

  #lastPosition(id: string, list: string): string {
    return `select position from ${this.#tables.queueList} where id = ${id} and list = ${list} order by position desc limit 1`;
  }

  async post(queue: string, writes: readonly InboxWrite[], condition?: JobCondition): Promise<InboxResult[]> {
    const terms = Object.fromEntries(
      writes.map(({ id, isUrgent, signals, behind }) => [id, { isUrgent, behind, condition, ...signals }]),
    );
    const records = writes.map(({ id, record }) => ({ id, record: ascii(record) }));
    const query = this.#queries.applicationBatch(writes.length);
    const checksIntake = writes.some(({ behind }) => behind !== undefined);
    const usual = checksIntake ? this.#sql.postBehind : this.#sql.post;
    const statement = condition === undefined ? usual : this.#posting(checksIntake, true);
    const rows = await query(statement, [
      queue,
      JSON.stringify(terms),
      JSON.stringify(records),
      ...this.#wakeups.parametersFor(queue),
    ]);
    const summary = rows.find((row) => row['result'] !== 'locked');
    this.#wakeups.wrote(queue, summary);
    const results = new Map(rows.map((row) => [row['id'], row['result'] as InboxResult]));
    return writes.map(({ id }) => results.get(id) ?? 'ended');
  }

  #posting(checksIntake: boolean, hasCondition: boolean = false): string {
    const { queueJob, queueList, queueHint } = this.#tables;
    const ids = `id = any (array(select jsonb_object_keys(${GIVEN}))) and ${IN_QUEUE}`;
    const term = (name: string, type: string): string => `(${GIVEN} -> id ->> '${name}')::${type}`;
    const count = `signal_count + coalesce(${term('count', 'int')}, 0)`;
    const sizeBytes = `signal_bytes + coalesce(${term('sizeBytes', 'int')}, 0)`;
    const wakes = `state > 'waiting' and (last_start is not null or ${term('isUrgent', 'boolean')})`;
    const isBehind = `not ${lacksKeyJobs(this.#tables, 'job.id', `(${GIVEN} -> job.id ->> 'behind')`)}`;
    const unmet = hasCondition ? `when not ${meets(`(${GIVEN} -> id -> 'condition')`)} then 'ended' ` : '';
    return `with locked as materialized (
  select id, case ${unmet}${checksIntake ? `when ${isBehind} then 'behind'` : ''}
    when (state in ('completed', 'cancelled') or (inbox_closed and ${term('count', 'int')} is not null))
      and ${term('isLate', 'boolean')} is not true then 'ended'
    when ${count} > ${term('countMax', 'bigint')} or ${sizeBytes} > ${term('sizeMaxBytes', 'bigint')} then 'full'
    when state = 'dead' then 'stuck' else 'stored' end as result
  from ${queueJob} job where ${ids} for no key update skip locked
), posted as (
  update ${queueJob} set inbox = inbox + 1, signal_count = ${count}, signal_bytes = ${sizeBytes},
    state = case when ${wakes} then replace(state, '-time', '') else state end,
    due_at = case when ${wakes} then least(due_at, ${NOW}) else due_at end
  where ${idIn(`locked where result in ('stored', 'stuck')`)}
  returning id, key, state, inbox - 1 as position, state >= 'waiting' and due_at <= ${NOW} as woken
), stored as (
  insert into ${queueList} (id, list, position, record)
  select id, 'inbox', position, record from json_to_recordset($3::text::json) as given (id text, record text) join posted using (id)
), hints as (
  insert into ${queueHint} (queue, key, due_at) select distinct $1::text, key, ${NOW} from posted where woken and not ${HAS_SLOT}
) select id, result, ${notifiedColumn(this.#tables, { topic: '$1', at: 4, when: 'exists (select from posted where woken)' })}
from locked union all
select id, 'locked', null from ${queueJob} where ${ids} and id not in (select id from locked)`;
  }

  async jobsOfKey(queue: string, key: string, count: number): Promise<string[]> {
    const ofKey = `select id, seq from ${this.#tables.queueJob} where key = $2 and ${IN_QUEUE}`;
    const statement = `select id from ((${ofKey} and ${HAS_SLOT}) union all
  (${ofKey} and state = 'waiting-key' order by ${LINE_TIME}, seq ${limit('$3')})) jobs order by seq ${limit('$3')}`;
    return (await this.#queries.worker(statement, [queue, key, count])).map((row) => row['id'] as string);
  }

  async idsWithPrefix(queue: string, prefixes: readonly string[]): Promise<string[]> {
    // Ids are hexadecimal, so appending "g" gives the upper bound of a prefix. The planner expects a fixed share of the
    // table in each range, which starts JIT compilation in a large one. Each hidden limit divides its estimate by ten.
    const all = limit(Number.MAX_SAFE_INTEGER);
    const statement = `select id from unnest(array(select json_array_elements_text($2::text::json))) prefix, lateral (
  select * from (select id, seq from ${this.#tables.queueJob} where id >= prefix and id < prefix || 'g' and ${IN_QUEUE} ${all}) found
  ${all}) jobs order by seq`;
    return (await this.#queries.worker(statement, [queue, JSON.stringify(prefixes)])).map((row) => row['id'] as string);
  }

  async payloadWithin(query: Query, queue: string, id: string): Promise<string | undefined> {
    // The `=` prefix keeps an ORM from parsing the payload as JSON.
    const statement = `select '=' || data::text as payload from ${this.#tables.queueJob} where id = $2 and ${IN_QUEUE}`;
    const [row] = await query(statement, [queue, id]);
    return (row?.['payload'] as string | undefined)?.slice(1);
  }

  async load(reads: readonly JournalRead[]): Promise<JournalPage> {
    const rows = await this.#queries.workerBatch(reads.length)(this.#sql.load, [JSON.stringify(reads)]);
    const withoutKeyJobs = reads.map(() => false);
    const records: [number, string | undefined][] = [];
    for (const row of rows) {
      const n = Number(row['n']);
      if (n < 0) withoutKeyJobs[-n - 1] = true;
      else records.push([n - 1, (row['record'] as string | null) ?? undefined]);
    }
    return { withoutKeyJobs, ...pageOf(reads, records) };
  }

  /**
   * The statement of `load`. The column `n` of each row is the number of its read, from 1. If a read's `keyQueue` has
   * no unfinished job whose key is the read's `id`, the result has an extra row whose `n` is that number negated.
   */
  #loading(): string {
    const { queueList } = this.#tables;
    return `with wanted as materialized (
  select * from rows from (json_to_recordset($1::text::json) as (id text, list text, "from" int, "limit" int, "keyQueue" text))
    with ordinality as given (id, list, first, most, key_queue, n)
) select n::text, record from (
  (select n, position, case when sum(octet_length(record)) over (order by n, position rows unbounded preceding) - octet_length(record) < ${PAGE_MAX_BYTES} then record end as record
  from wanted, lateral (
    select position, record from ${queueList} where id = wanted.id and list = wanted.list
      and position >= case when first < 0 then (${this.#lastPosition('wanted.id', 'wanted.list')}) else first end
    order by position limit (select least(most, ${PAGE_RECORDS_MAX + 1}))) found
  order by n, position limit ${PAGE_RECORDS_MAX + 1})
  union all select -n, 0, null from wanted
  where case when key_queue is not null then ${lacksKeyJobs(this.#tables, 'wanted.id', 'key_queue')} end
) page order by page.n, position`;
  }
}

/**
 * Returns the parameters `$3` to `$5` of `#appending`. The writes are sorted by job id, so that this statement locks
 * jobs in the same order as others do.
 *
 * @param checksLists Pass false to skip the checks of the journal and the inbox, if they have been made separately.
 */
function parametersOf(writes: readonly JournalWrite[], checksLists: boolean = true): string[] {
  const sorted = writes.toSorted((a, b) => (a.id < b.id ? -1 : 1));
  const checks = sorted.map(({ id, claimId, position, lastRead, closesInbox }) => ({
    id,
    claim: claimId,
    position,
    follows: checksLists ? position : 0,
    read_at: checksLists ? lastRead?.position : undefined,
    closes: closesInbox,
  }));
  return [
    JSON.stringify(checks),
    sorted.map(({ record }) => ascii(record)).join(SEPARATOR),
    sorted.map(({ lastRead }) => lastRead?.record ?? '').join(SEPARATOR),
  ];
}

const claimsOf = (writes: readonly JournalWrite[]): string =>
  `{${writes.map(({ id, claimId }) => `"${id}":{"claimId":"${claimId}"}`)}}`;

const recordsOf = (writes: readonly OutputWrite[]): string =>
  JSON.stringify(writes.map(({ id, position, record }) => ({ id, position, record: ascii(record) })));
