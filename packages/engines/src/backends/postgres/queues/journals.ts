/**
 * Journals and inboxes in PostgreSQL. Their records share one table, and a foreign key deletes them with their job.
 *
 * The length of an inbox is kept in its job's `inbox`. It must be in that row, so that the row's lock orders a
 * message against the `release` that would otherwise sleep through it.
 */
import type { InboxWrite, JournalPage, JournalRead, JournalWrite } from '../../../ports/journal-store.ts';
import { PAGE_MAX_BYTES, PAGE_RECORDS_MAX, pageOf } from '../../support/journal-pages.ts';
import type { Query } from '../client.ts';
import type { Tables } from '../schema.ts';
import { after, ascii, FENCED, IDS, IN_QUEUE, INBOX_LENGTH, idIn, idleTimeout, NOW } from './fragments.ts';
import { HAS_SLOT } from './tables.ts';

const IS_OPEN = `state not in ('completed', 'cancelled')`;

const NEEDS_RENEWAL = `crashes > 0 or due_at < ${after('$2')} as renews`;
const HELD = 'select (select json_object_agg(id, json_build_array(inbox, renews)) from held)::text as held';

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
    const [row] = await (writes.length === 1
      ? prepared(`with ${this.#appendingOne()} ${HELD}`, [queue, ttlMs / 2, ...parametersOf(writes[0]!)])
      : worker(`with ${this.#appendingMany()} ${HELD}`, [queue, ttlMs / 2, claimsOf(writes), recordsOf(writes)]));
    const held: Record<string, [inbox: number, renews: boolean]> = JSON.parse((row?.['held'] as string | null) ?? '{}');
    const due = writes.filter(({ id }) => held[id]?.[1] === true);
    if (due.length > 0) await worker(this.#renewing(), [queue, claimsOf(due), ttlMs]);
    return writes.map(({ id }) => held[id]?.[0]);
  }

  async appendWithin(query: Query, queue: string, write: JournalWrite, idleMaxMs: number): Promise<boolean> {
    const statement = `with ${this.#appendingOne()}, progressed as (
  update ${this.#tables.queueJob} set crashes = 0 where ${idIn('held where renews')}
) select id, ${idleTimeout(idleMaxMs)} as timeout from stored`;
    return (await query(statement, [queue, 0, ...parametersOf(write)])).length > 0;
  }

  /** The lock keeps the claim from passing to a worker that would read the journal before this commits. */
  #appending(claims: string, rows: string): string {
    const { queueJob, queueList } = this.#tables;
    return `held as materialized (
  select id, ${INBOX_LENGTH} as inbox, ${NEEDS_RENEWAL} from ${queueJob}
  where ${claims} and ${IN_QUEUE} and state = 'running' and not cancelling for no key update
), stored as (
  insert into ${queueList} (id, list, position, record) ${rows} on conflict do nothing returning id
)`;
  }

  #appendingOne(): string {
    return this.#appending('id = $3 and claim_id = $4', `select id, 'journal', $5::int, $6::text from held`);
  }

  #appendingMany(): string {
    const claims = '(select $3::text::jsonb)';
    return this.#appending(
      `id = any (array(select jsonb_object_keys(${claims}))) and claim_id = ${claims} -> id ->> 'claimId'`,
      `select id, 'journal', position, record
  from json_to_recordset($4::text::json) as given (id text, position int, record text) where id in (select id from held)`,
    );
  }

  #renewing(): string {
    return `update ${this.#tables.queueJob} set crashes = 0, due_at = greatest(due_at, ${after('$3')}) where ${FENCED}`;
  }

  /**
   * A statement that waited for one job while it held others could deadlock with a worker's exchange. So a batch skips
   * the locked jobs, and each of those then gets a statement of its own.
   */
  async post(queue: string, writes: readonly InboxWrite[], onWake: () => void): Promise<boolean[]> {
    const posted = new Set<string>();
    const send = async (some: readonly InboxWrite[]): Promise<readonly InboxWrite[]> => {
      const ids = (all: readonly InboxWrite[]): string => JSON.stringify(all.map(({ id }) => id));
      const records = JSON.stringify(some.map(({ id, record }) => ({ id, record: ascii(record) })));
      const urgent = ids(some.filter(({ isUrgent }) => isUrgent));
      const rows = await this.#queries.application(this.#posting(some.length > 1), [queue, ids(some), records, urgent]);
      for (const row of rows) if (row['posted'] === true) posted.add(row['id'] as string);
      if (rows.some((row) => row['woken'] === true)) onWake();
      const open = new Set(rows.map((row) => row['id']));
      return some.filter(({ id }) => open.has(id) && !posted.has(id));
    };
    const locked = await send(writes);
    if (writes.length > 1) for (const write of locked) await send([write]);
    return writes.map(({ id }) => posted.has(id));
  }

  #posting(skipsLocked: boolean): string {
    const { queueJob, queueList, queueHint } = this.#tables;
    const wakes = `state > 'waiting' and (started_at is not null or $4::text::jsonb @> to_jsonb(id))`;
    return `with locked as materialized (
  select id from ${queueJob} where ${IDS} and ${IS_OPEN} for no key update ${skipsLocked ? 'skip locked' : ''}
), posted as (
  update ${queueJob} set inbox = inbox + 1,
    state = case when ${wakes} then replace(state, '-time', '') else state end,
    due_at = case when ${wakes} then least(due_at, ${NOW}) else due_at end
  where ${idIn('locked')} returning id, key, state, ${INBOX_LENGTH} - 1 as position, state >= 'waiting' and due_at <= ${NOW} as woken
), stored as (
  insert into ${queueList} (id, list, position, record)
  select id, 'inbox', position, record from json_to_recordset($3::text::json) as given (id text, record text) join posted using (id)
), hints as (
  insert into ${queueHint} (queue, key, due_at) select distinct $1::text, key, ${NOW} from posted where woken and not ${HAS_SLOT}
) select id, true as posted, woken from posted union all
select id, false, false from ${queueJob} where ${IDS} and ${IS_OPEN} and id not in (select id from locked)`;
  }

  async load(reads: readonly JournalRead[]): Promise<JournalPage> {
    const statement = `select n::text, case when before < ${PAGE_MAX_BYTES} then record end as record from (
  select n, position, record, sum(octet_length(record)) over (order by n, position) - octet_length(record) as before
  from rows from (json_to_recordset($1::text::json) as (id text, list text, "from" int)) with ordinality as wanted (id, list, first, n),
    lateral (select position, record from ${this.#tables.queueList}
      where id = wanted.id and list = wanted.list and position >= first order by position limit (select ${PAGE_RECORDS_MAX + 1})) found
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

const parametersOf = ({ id, claimId, position, record }: JournalWrite): unknown[] => [
  id,
  claimId,
  position,
  ascii(record),
];

const claimsOf = (writes: readonly JournalWrite[]): string =>
  `{${writes.map(({ id, claimId }) => `"${id}":{"claimId":"${claimId}"}`)}}`;

const recordsOf = (writes: readonly JournalWrite[]): string =>
  JSON.stringify(writes.map(({ id, position, record }) => ({ id, position, record: ascii(record) })));
