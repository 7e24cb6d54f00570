/**
 * Journals, inboxes and outputs in PostgreSQL. Their records share one table, and a foreign key deletes them with their
 * job. The last record of a journal or an output is never dropped.
 *
 * The length of an inbox and the totals of its signals are in its job's row, so that the row's lock orders a message
 * against the settlement that would otherwise miss it.
 */
import type {
  InboxResult,
  InboxWrite,
  JournalPage,
  JournalRead,
  JournalWrite,
  OutputWrite,
} from '../../../ports/journal-store.ts';
import { PAGE_MAX_BYTES, PAGE_RECORDS_MAX, pageOf } from '../../support/journal-pages.ts';
import type { Query } from '../client.ts';
import type { Tables } from '../schema.ts';
import { after, ascii, FENCED, GIVEN, hasRecords, IN_QUEUE, idIn, idleTimeout, limit, NOW } from './fragments.ts';
import { HAS_SLOT, TURN } from './tables.ts';

const NEEDS_RENEWAL = `crashes > 0 or due_at < ${after('$2')} as renews`;
const HELD = 'select (select json_object_agg(id, json_build_array(inbox, renews)) from held)::text as held';

/** With the name of a queue, the topic on which new records of its outputs are announced. */
export const OUTPUTS = '\u0001emitted ';

export interface JournalQueries {
  /** For the application's calls, and for workers. */
  readonly application: Query;
  readonly worker: Query;
  /**
   * For a worker's statements about one job. A run alone would otherwise spend most of its time waiting for plans. They
   * use only primary keys, so a plan suits a table of any size once the table has been analysed.
   */
  readonly prepared: Query;
}

export class PostgresJournals {
  readonly #tables: Tables;
  readonly #queries: JournalQueries;

  constructor(tables: Tables, queries: JournalQueries) {
    this.#tables = tables;
    this.#queries = queries;
  }

  /** A job that is appending is often locked, and `extend` skips locked jobs. So this renews a claim that needs it. */
  async append(queue: string, writes: readonly JournalWrite[], ttlMs: number): Promise<(number | undefined)[]> {
    const { worker, prepared } = this.#queries;
    const [first] = writes;
    const [row] = await (writes.length === 1 && !first!.closesInbox
      ? prepared(`with ${this.#appendingOne(this.#follows(first!))} ${HELD}`, [
          queue,
          ttlMs / 2,
          ...parametersOf(first!),
        ])
      : worker(`with ${this.#appendingMany(writes)} ${HELD}`, [queue, ttlMs / 2, checksOf(writes), recordsOf(writes)]));
    const held: Record<string, [inbox: number, renews: boolean]> = JSON.parse((row?.['held'] as string | null) ?? '{}');
    const due = writes.filter(({ id }) => held[id]?.[1] === true);
    if (due.length > 0) await worker(this.#renewing(), [queue, claimsOf(due), ttlMs]);
    return writes.map(({ id }) => held[id]?.[0]);
  }

  /**
   * Above `read committed`, a transaction does not see the records that were written after its snapshot. So if the
   * lists seem not to fit, they are checked again from outside. A failover in between would end the transaction.
   */
  async appendWithin(query: Query, queue: string, write: JournalWrite, idleMaxMs: number): Promise<boolean> {
    const { queueJob } = this.#tables;
    const store = async (given: JournalWrite, conditions: readonly string[]): Promise<boolean> => {
      const statement = `with ${this.#appendingOne(conditions)}, progressed as (
  update ${queueJob} set crashes = 0 where ${idIn('held where renews')}
) select id, ${idleTimeout(idleMaxMs)} as timeout from stored`;
      return (await query(statement, [queue, 0, ...parametersOf(given)])).length > 0;
    };
    if (await store(write, this.#follows(write))) return true;
    const { id, claimId, position, lastRead } = write;
    const hasSnapshot = `select id from ${queueJob} where id = $1 and claim_id = $2 and state = 'running'
  and current_setting('transaction_isolation') <> 'read committed'`;
    if ((await query(hasSnapshot, [id, claimId])).length === 0) return false;
    const follows = `select id from ${queueJob} job where id = $1 and ${hasRecords(this.#tables, '$2::int')}
  and ($3::int < 0 or ${this.#hasMessage('$3::int', '$4::text')})`;
    const rows = await this.#queries.worker(follows, [id, position, lastRead?.position ?? -1, lastRead?.record ?? '']);
    return rows.length > 0 && store({ ...write, lastRead: undefined }, []);
  }

  /** The lock keeps the claim from passing to a worker that would read the journal before this commits. */
  #appending(claims: string, rows: string): string {
    const { queueJob, queueList } = this.#tables;
    return `held as materialized (
  select id, inbox, ${NEEDS_RENEWAL} from ${queueJob} job
  where ${claims} and ${IN_QUEUE} and state = 'running' and not cancelling for no key update
), stored as (
  insert into ${queueList} (id, list, position, record) ${rows} on conflict do nothing returning id
)`;
  }

  /** The conditions for the parameters of `parametersOf`. */
  #follows({ lastRead }: JournalWrite): string[] {
    const conditions = [hasRecords(this.#tables, '$5::int')];
    if (lastRead !== undefined) conditions.push(this.#hasMessage('$7::int', '$8::text'));
    return conditions;
  }

  #appendingOne(conditions: readonly string[]): string {
    const claim = ['id = $3 and claim_id = $4', ...conditions].join(' and ');
    return this.#appending(claim, `select id, 'journal', $5::int, $6::text from held`);
  }

  #appendingMany(writes: readonly JournalWrite[]): string {
    const checks = '(select $3::text::jsonb)';
    const field = (name: string): string => `(${checks} -> job.id ->> '${name}')`;
    const conditions = [
      `id = any (array(select jsonb_object_keys(${checks}))) and claim_id = ${field('claimId')}`,
      hasRecords(this.#tables, `${field('position')}::int`),
    ];
    if (writes.some(({ lastRead }) => lastRead !== undefined))
      conditions.push(`(${field('readAt')} is null or ${this.#hasMessage(`${field('readAt')}::int`, field('read'))})`);
    const appending = this.#appending(
      conditions.join(' and '),
      `select id, 'journal', position, record
  from json_to_recordset($4::text::json) as given (id text, position int, record text) where id in (select id from held)`,
    );
    if (!writes.some(({ closesInbox }) => closesInbox)) return appending;
    return `${appending}, closed as (
  update ${this.#tables.queueJob} job set inbox_closed = true where ${idIn('held')} and ${field('closes')}::boolean
)`;
  }

  #hasMessage(position: string, record: string): string {
    return `(select record = ${record} from ${this.#tables.queueList} where id = job.id and list = 'inbox' and position = ${position})`;
  }

  #renewing(): string {
    return `update ${this.#tables.queueJob} set crashes = 0, due_at = greatest(due_at, ${after('$3')}) where ${FENCED}`;
  }

  /**
   * The lock keeps `maintain` from ending the claim before this commits. It neither waits for a transaction of the run,
   * nor keeps the claim from being renewed.
   */
  async appendOutput(queue: string, writes: readonly OutputWrite[], onAwaited: () => void): Promise<boolean[]> {
    const { queueJob, queueList, queueListener } = this.#tables;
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
) select id, exists (select from ${queueListener} where queue = '${OUTPUTS}' || $1) as awaited from held where next <= length`;
    const checks = writes.map(({ id, claimId, position, dropBefore }) => [id, { claimId, position, dropBefore }]);
    const rows = await this.#queries.worker(statement, [
      queue,
      JSON.stringify(Object.fromEntries(checks)),
      recordsOf(writes),
    ]);
    if (rows[0]?.['awaited'] === true) onAwaited();
    const accepted = new Set(rows.map(({ id }) => id));
    return writes.map(({ id }) => accepted.has(id));
  }

  #lastPosition(id: string, list: string): string {
    return `select position from ${this.#tables.queueList} where id = ${id} and list = ${list} order by position desc limit 1`;
  }

  async post(queue: string, writes: readonly InboxWrite[], onWake: () => void): Promise<InboxResult[]> {
    const terms = Object.fromEntries(writes.map(({ id, isUrgent, signals }) => [id, { isUrgent, ...signals }]));
    const records = writes.map(({ id, record }) => ({ id, record: ascii(record) }));
    const rows = await this.#queries.application(this.#posting(), [
      queue,
      JSON.stringify(terms),
      JSON.stringify(records),
    ]);
    if (rows.some((row) => row['woken'] === true)) onWake();
    const results = new Map(rows.map((row) => [row['id'], row['result'] as InboxResult]));
    return writes.map(({ id }) => results.get(id) ?? 'ended');
  }

  #posting(): string {
    const { queueJob, queueList, queueHint } = this.#tables;
    const ids = `id = any (array(select jsonb_object_keys(${GIVEN}))) and ${IN_QUEUE}`;
    const term = (name: string, type: string): string => `(${GIVEN} -> id ->> '${name}')::${type}`;
    const count = `signal_count + coalesce(${term('count', 'int')}, 0)`;
    const sizeBytes = `signal_bytes + coalesce(${term('sizeBytes', 'int')}, 0)`;
    const wakes = `state > 'waiting' and (started_at is not null or ${term('isUrgent', 'boolean')})`;
    return `with locked as materialized (
  select id, case
    when (state in ('completed', 'cancelled') or (inbox_closed and ${term('count', 'int')} is not null))
      and ${term('isLate', 'boolean')} is not true then 'ended'
    when ${count} > ${term('countMax', 'bigint')} or ${sizeBytes} > ${term('sizeMaxBytes', 'bigint')} then 'full'
    when state = 'dead' then 'stuck' else 'stored' end as result
  from ${queueJob} where ${ids} for no key update skip locked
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
) select id, result, exists (select from posted where woken) as woken from locked union all
select id, 'locked', false from ${queueJob} where ${ids} and id not in (select id from locked)`;
  }

  async jobsOfKey(queue: string, key: string, count: number): Promise<string[]> {
    const ofKey = `select id, seq from ${this.#tables.queueJob} where key = $2 and ${IN_QUEUE}`;
    const statement = `select id from ((${ofKey} and ${HAS_SLOT}) union all
  (${ofKey} and state = 'waiting-key' order by ${TURN}, seq ${limit('$3')})) jobs order by seq ${limit('$3')}`;
    return (await this.#queries.worker(statement, [queue, key, count])).map((row) => row['id'] as string);
  }

  async payloadWithin(query: Query, queue: string, id: string): Promise<string | undefined> {
    // The prefix keeps an ORM from parsing the JSON.
    const statement = `select '=' || data::text as payload from ${this.#tables.queueJob} where id = $2 and ${IN_QUEUE}`;
    const [row] = await query(statement, [queue, id]);
    return (row?.['payload'] as string | undefined)?.slice(1);
  }

  async load(reads: readonly JournalRead[]): Promise<JournalPage> {
    const first = reads.some(({ from }) => from < 0)
      ? `case when first < 0 then (${this.#lastPosition('wanted.id', 'wanted.list')}) else first end`
      : 'first';
    const statement = `select n::text, case when before < ${PAGE_MAX_BYTES} then record end as record from (
  select n, position, record, sum(octet_length(record)) over (order by n, position) - octet_length(record) as before
  from rows from (json_to_recordset($1::text::json) as (id text, list text, "from" int, "limit" int)) with ordinality as wanted (id, list, first, most, n),
    lateral (select position, record from ${this.#tables.queueList}
      where id = wanted.id and list = wanted.list and position >= ${first} order by position limit (select least(most, ${PAGE_RECORDS_MAX + 1}))) found
  order by n, position limit ${PAGE_RECORDS_MAX + 1}
) page order by page.n, position`;
    const isOneJob = reads.every(({ id }) => id === reads[0]!.id);
    const rows = await this.#queries[isOneJob ? 'prepared' : 'worker'](statement, [JSON.stringify(reads)]);
    return pageOf(
      reads,
      rows.map((row) => [Number(row['n']) - 1, (row['record'] as string | null) ?? undefined]),
    );
  }
}

const parametersOf = ({ id, claimId, position, record, lastRead }: JournalWrite): unknown[] => [
  id,
  claimId,
  position,
  ascii(record),
  ...(lastRead === undefined ? [] : [lastRead.position, lastRead.record]),
];

function checksOf(writes: readonly JournalWrite[]): string {
  const checks = writes.map(({ id, claimId, position, lastRead, closesInbox }) => [
    id,
    { claimId, position, readAt: lastRead?.position, read: lastRead?.record, closes: closesInbox },
  ]);
  return JSON.stringify(Object.fromEntries(checks));
}

const claimsOf = (writes: readonly JournalWrite[]): string =>
  `{${writes.map(({ id, claimId }) => `"${id}":{"claimId":"${claimId}"}`)}}`;

const recordsOf = (writes: readonly (JournalWrite | OutputWrite)[]): string =>
  JSON.stringify(writes.map(({ id, position, record }) => ({ id, position, record: ascii(record) })));
