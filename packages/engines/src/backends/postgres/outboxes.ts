/**
 * Outbox messages in a table. The relay assigns positions to committed messages, and delivers by position. Reading in
 * insertion order would skip the messages of a transaction that commits late.
 *
 * Lists are sent as JSON, which `pg` and postgres.js encode alike.
 */

import type { Fence } from '../../ports/backend.ts';
import type {
  AsideMessage,
  NumberedMessage,
  OutboxMessage,
  OutboxStatus,
  OutboxStore,
} from '../../ports/outbox-store.ts';
import { countFitting as countWithin, cutAt } from '../../ports/outbox-store.ts';
import { EngineError, leaseLost } from '../../runtime/errors/engine-error.ts';
import { countFitting } from './bounded-read.ts';
import type { PostgresClient, Query, Row } from './client.ts';
import type { QueryWithin } from './driver/in-transaction.ts';
import { isUntranslatable } from './errors.ts';
import { MICROSECONDS } from './expressions.ts';
import type { Tables } from './schema.ts';
import type { Wakeups } from './wakeups.ts';

/** A queue with this name shares the topic, which only causes needless wake-ups. */
export const topicOf = (outbox: string): string => `outbox/${outbox}`;

const messageOf = (row: Row): OutboxMessage => ({
  id: row['id'] as string,
  key: row['key'] as string,
  body: row['body'] as string,
});

const numberedOf = (row: Row): NumberedMessage => ({ ...messageOf(row), position: Number(row['pos']) });

function expectLocks(row: Row | undefined, outbox: string, under: Fence): asserts row is Row {
  if (row?.['may'] !== true) throw leaseLost(under);
  if (row['is_locked'] !== false) return;
  const message = `outbox ${outbox} is waiting for an earlier statement of its relay, which is still running: see pg_stat_activity`;
  throw new EngineError('timed-out', message, { outcome: 'not-applied' });
}

export class PostgresOutboxes implements OutboxStore<PostgresClient> {
  readonly #query: Query;
  readonly #within: QueryWithin;
  readonly #wakeups: Wakeups;
  readonly #append: string;
  readonly #appendOne: string;
  readonly #number: string;
  readonly #readOf: string;
  readonly #remove: string;
  readonly #park: string;
  readonly #parked: string;
  readonly #parkedSizes: string;
  readonly #unpark: string;
  readonly #list: string;

  constructor(query: Query, within: QueryWithin, { outbox, number, lease, lockTimeout }: Tables, wakeups: Wakeups) {
    this.#wakeups = wakeups;
    this.#query = query;
    this.#within = within;
    const sequence = `'${number.replaceAll("'", "''")}'`;
    const held = (n: number, when: string): string =>
      `select 1 from ${lease} where name = $${n} and token = $${n + 1}::bigint and owner is not null and ${when} for key share`;
    // An advisory lock, because a numbering that timed out may still be running. It could commit lower positions than
    // the next one, or number a key that has since been dead-lettered and retried.
    const advisoryLock = `advisory_lock as materialized (select pg_try_advisory_xact_lock(hashtextextended($1, ${sequence}::regclass::oid::bigint)) as has from held)`;
    // `is true` keeps this a filter. If the planner expects few dead letters, a join compares every message with each.
    const isFree = `(not exists (select from ${outbox} h where h.name = $1 and h.key = m.key and h.why is not null and h.holds)) is true`;
    // Reads along the index, and only as far as needed. The opaque limit forces that plan even if the planner expects
    // few rows. Otherwise it would read and sort all of them.
    const onward = `(select * from ${outbox} where name = $1 and pos > $2::bigint order by pos limit (select null::int)) m`;
    this.#appendOne = `insert into ${outbox} (name, id, key, body) values ($1, $2, $3, $4::text::json)`;
    this.#append = `insert into ${outbox} (name, id, key, body)
select $1, one->>'id', one->>'key', body
from rows from (json_array_elements($2::text::json), json_array_elements($3::text::json)) with ordinality as given (one, body, n) order by n`;
    // Assigns positions. Nothing is locked or written while there are no new messages.
    // - The update checks `pos` again, because another statement may have set it since the snapshot. `coalesce` keeps
    //   the planner from using the index of new messages, which it would scan once per row if it expected few.
    // - Positions are drawn once and looked up without a join. If the table was empty at its last analysis, a join
    //   would compare every message with every position.
    // - A separate statement fetches the messages, because locks are held until the client has read the whole result.
    this.#number = `with fresh as materialized (
  select seq from ${outbox} m where name = $1 and pos is null and ${isFree} order by seq limit $3::int
), held as materialized (${held(4, 'exists (select from fresh)')}),
${advisoryLock},
numbers as materialized (
  select seq, nextval(${sequence}) as pos from (select seq from fresh where (select has from advisory_lock) order by seq) f
), behind as materialized (select from numbers where pos <= $6::bigint limit 1), numbered as (
  update ${outbox} o set pos = (array(select pos from numbers))[array_position(array(select seq from numbers), o.seq)]
  where o.seq = any (array(select seq from numbers)) and coalesce(o.pos, 0) = 0 and not exists (select from behind)
)
select not exists (select from fresh) or exists (select from held) as may, exists (select from behind) as behind,
  exists (select from fresh) or exists (select from ${onward}) as waits, (select has from advisory_lock) as is_locked`;
    // `is true` keeps the keys a hashed filter on the index scan. As a join, a planner that expects few rows would
    // search once per key.
    this.#readOf = `with found as materialized (
  select pos, id, key, body from ${onward} where why is null and ${isFree}
    and ($4::text is null or (key in (select json_array_elements_text($4::text::json) collate "C")) is true) order by pos limit $3::int
), fitting as materialized (
  ${countFitting('$5::bigint')}
)
select pos::text as pos, id, key, body::text as body, exists (select from fitting) as cut
from (select * from found order by pos limit (select count from fitting)) f order by f.pos`;
    this.#remove = `delete from ${outbox}
where ${lockTimeout} and name = $1 and why is null and pos = any (array(select one::bigint from json_array_elements_text($2::text::json) one))
  and ($3::text is null or (id::text in (select json_array_elements_text($3::text::json))) is true)`;
    this.#park = `with held as materialized (${held(5, 'true')}), ${advisoryLock}, parked as (
  update ${outbox} set why = $3, holds = $4::boolean where name = $1 and pos = $2::bigint and (select has from advisory_lock) returning 1)
select exists (select from held) as may, exists (select from parked) as found, (select has from advisory_lock) as is_locked`;
    this.#parked = `select id, key, body::text as body, pos, why, holds from ${outbox}
where name = $1 and why is not null and pos > $3::bigint order by pos limit $2::bigint`;
    this.#parkedSizes = `select octet_length(body) as size from (${this.#parked}) as parked`;
    this.#list = `select name, count(*) filter (where why is null)::int as waiting, count(why)::int as parked,
  ${MICROSECONDS('min(sent_at)')} as since
from ${outbox} group by name order by name`;
    // Messages behind a dead letter that held their key have positions but were never read, so they get new ones.
    this.#unpark = `with locked as materialized (
  select seq, holds, pos from ${outbox} where name = $1 and key = $2 and why is not null for update
), aside as materialized (
  select seq, holds from locked where not exists (select from locked where pos > $4::bigint)
), dropped as (
  delete from ${outbox} where $3::boolean and seq in (select seq from aside)
), again as (
  update ${outbox} set pos = null, why = null, holds = false
  where name = $1 and key = $2 and pos is not null
    and case when seq in (select seq from aside) then not $3::boolean else exists (select from aside where holds) end
)
select count(*)::int as count from aside`;
  }

  async append(tx: PostgresClient, outbox: string, messages: readonly OutboxMessage[]): Promise<void> {
    await this.#insert(tx, outbox, messages);
    this.#wakeups.notifyAfterTransaction(topicOf(outbox));
  }

  wakeups(outbox: string, signal: AbortSignal): AsyncIterable<void> {
    return this.#wakeups.listen(topicOf(outbox), signal);
  }

  async #insert(tx: PostgresClient, outbox: string, messages: readonly OutboxMessage[]): Promise<void> {
    if (messages.length === 1) {
      const [{ id, key, body }] = messages as [OutboxMessage];
      return void (await this.#within(tx)(this.#appendOne, [outbox, id, key, body]));
    }
    const ids = messages.map(({ id, key }) => ({ id, key }));
    // Bodies are sent separately, because PostgreSQL cannot extract a field from a JSON object that contains `\u0000`.
    const bodies = messages.map(({ body }) => body);
    await this.#within(tx)(this.#append, [outbox, JSON.stringify(ids), `[${bodies}]`]);
  }

  async read(
    outbox: string,
    position: number,
    limit: number,
    under: Fence,
    key: string | undefined,
    readTo: number = 0,
    sizeMax?: number,
  ): Promise<readonly NumberedMessage[]> {
    const fence = [under.name, String(under.token)];
    const [row] = await this.#query(this.#number, [outbox, String(position), limit, ...fence, String(readTo)]);
    expectLocks(row, outbox, under);
    if (row['behind'] === true)
      throw new EngineError(
        'mismatch',
        `the positions of outbox ${outbox} have moved backwards, for example after a failover`,
      );
    return row['waits'] === true
      ? this.readOf(outbox, position, limit, key === undefined ? undefined : [key], sizeMax)
      : [];
  }

  async readOf(
    outbox: string,
    position: number,
    limit: number,
    keys: readonly string[] | undefined,
    sizeMax?: number,
  ): Promise<readonly NumberedMessage[]> {
    const wanted = keys === undefined ? null : JSON.stringify(keys);
    const rows = await this.#query(this.#readOf, [
      outbox,
      String(position),
      limit,
      wanted,
      sizeMax?.toString() ?? null,
    ]);
    const found = rows.map(numberedOf);
    return rows[0]?.['cut'] === true ? cutAt(found, found.length) : found;
  }

  async remove(outbox: string, positions: readonly number[], ids?: readonly string[]): Promise<void> {
    await this.#query(this.#remove, [
      outbox,
      JSON.stringify(positions),
      ids === undefined ? null : JSON.stringify(ids),
    ]);
  }

  async park(outbox: string, position: number, holdsKey: boolean, why: string, under: Fence): Promise<boolean> {
    const park = (text: string): ReturnType<Query> =>
      this.#query(this.#park, [outbox, String(position), text, holdsKey, under.name, String(under.token)]);
    const [row] = await park(why.replaceAll('\0', '')).catch((error: unknown) => {
      // The reason may contain characters that the database's encoding lacks, which must not stop the relay.
      if (!isUntranslatable(error)) throw error;
      return park(why.replace(/[^ -~]/gu, '?'));
    });
    expectLocks(row, outbox, under);
    return row['found'] === true;
  }

  async parked(
    outbox: string,
    limit: number,
    sizeMax: number = Infinity,
    after: number = 0,
  ): Promise<readonly AsideMessage[]> {
    const found = await this.#query(this.#parkedSizes, [outbox, Math.ceil(limit), String(after)]);
    const sizes = found.map((row) => Number(row['size']));
    const rows = await this.#query(this.#parked, [outbox, countWithin(sizes, sizeMax), String(after)]);
    return rows.map((row) => ({
      ...messageOf(row),
      position: Number(row['pos']),
      why: row['why'] as string,
      holdsKey: row['holds'] === true,
    }));
  }

  async list(): Promise<readonly OutboxStatus[]> {
    const rows = await this.#query(this.#list);
    return rows.map((row) => ({
      name: row['name'] as string,
      waiting: Number(row['waiting']),
      parked: Number(row['parked']),
      since: Math.floor(Number(row['since']) / 1000),
    }));
  }

  async unpark(
    outbox: string,
    key: string,
    drops: boolean,
    through: number = Number.MAX_SAFE_INTEGER,
  ): Promise<number> {
    const [row] = await this.#query(this.#unpark, [outbox, key, drops, through]);
    this.#wakeups.notify(topicOf(outbox));
    return Number(row?.['count'] ?? 0);
  }
}
