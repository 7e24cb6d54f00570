/** Answers `Backend.due` with one statement. Each lookup reads the first entry of an index range, and locks no row. */

import type { DueAnswer, DueQuery } from '../../ports/due-work.ts';
import { answerDue, type DueParts, type DueRow } from '../support/due-answers.ts';
import type { Query, Row } from './client.ts';
import { isNull } from './driver/rows.ts';
import { prefixCondition } from './expressions.ts';
import { topicOf } from './outboxes.ts';
import { firstExpiry, isBatched } from './queues/batches.ts';
import { RANK } from './queues/tables.ts';
import type { Tables } from './schema.ts';
import { unsequenced } from './streams/statements.ts';
import { streamTopic } from './streams/streams.ts';
import type { Wakeups } from './wakeups.ts';

/** A `select` of `at`, `ms`, `key` and `rev`. It reads `rows`, which it gets as `q` with the given `columns`. */
interface Part {
  readonly columns: string;
  readonly rows: readonly object[];
  select(given: string): string;
}

const NOW = 'statement_timestamp()';
const msUntil = (time: string): string => `(extract(epoch from ${time}) - extract(epoch from ${NOW})) * 1000`;
const dueIn = (ms: string) => (given: string) =>
  `select at, (${ms})::text as ms, null::text as key, null::text as rev from ${given}`;

function partsOf(tables: Tables): DueParts<Part> {
  const { queue, queueJob, queueHint, outbox, lease, actor, record } = tables;
  const earliest = (from: string): string => `(select due_at from ${from} order by due_at limit 1)`;
  const inState = (state: string): string =>
    earliest(`${queueJob} where queue = q.name and state = '${state}' and ${RANK} = 0`);
  const claimable = `(select ${NOW} from ${queueJob} where queue = q.name and state = 'waiting' and not ${isBatched(tables, 'q.name')}
    and not exists (select from ${queue} where name = q.name and paused) order by ${RANK}, due_at, seq limit 1)`;
  const message = (condition: string, order: string): string =>
    `(select 0 from ${outbox} where name = q.name and ${condition} and why is null order by ${order} limit 1)`;
  return {
    queue: (rows) => ({
      columns: 'name text',
      rows,
      select: dueIn(
        msUntil(
          `least(${claimable}, ${inState('waiting-time')}, ${inState('running')}, ${firstExpiry(tables, 'q.name')},
    ${earliest(`${queueHint} where queue = q.name`)})`,
        ),
      ),
    }),
    retention: (rows) => ({
      columns: 'name text, "keepMs" float8, "keepDeadMs" float8, "keepIdsMs" float8',
      rows,
      select: dueIn(
        `least(${msUntil(`least(${inState('completed')}, ${inState('cancelled')})`)} + "keepMs", ${msUntil(inState('dead'))} + "keepDeadMs",
    ${msUntil(inState('expired'))} + coalesce("keepIdsMs", "keepMs"))`,
      ),
    }),
    outbox: (rows) => ({
      columns: 'name text',
      rows,
      select: dueIn(`coalesce(${message('pos is null', 'seq')}, ${message('pos is not null', 'pos')})`),
    }),
    stream: (rows) => ({
      columns: 'name text, head bigint, set text, versions numeric',
      rows,
      select: dueIn(`case when coalesce((select s.head from ${tables.stream} s where s.name = q.name), 0) = q.head
    and (select coalesce(sum(version), 0) from ${tables.streamRecord} r where stream = q.name and r.name = q.set) = versions
    then (${unsequenced(tables, 'q.name', '0', 1)}) else 0 end`),
    }),
    lease: (rows) => ({
      columns: 'name text',
      rows,
      select: dueIn(`coalesce((select ${msUntil('until')} from ${lease} where name = q.name and until > ${NOW}), 0)`),
    }),
    alarms: (rows) => ({
      columns: '"group" text, shards json, "withinMs" float8',
      rows,
      select:
        dueIn(`(select min(${earliest(`${actor} where name = q."group" and shard = s.number::int and due_at is not null`)})
    from json_array_elements_text(shards) s (number)) - extract(epoch from ${NOW}) * 1000 - "withinMs"`),
    }),
    records: (queries) => ({
      columns: 'prefix text, beyond text, "limit" int',
      // The prefixes of all features contain ASCII characters, so they have an upper bound.
      rows: queries.map((query) => ({ ...query, beyond: prefixCondition('key', query.prefix)[1][1] ?? '\u{10ffff}' })),
      select: (given) => `select at, null::text as ms, key, rev::text from ${given}, lateral (
    select key, rev from ${record} where key >= prefix and key < beyond and starts_with(key, prefix) order by key limit q."limit") found`,
    }),
  };
}

const rowOf = ({ at, ms, key, rev }: Row): DueRow => ({
  at: Number(at),
  inMs: isNull(ms) ? undefined : Number(ms),
  record: isNull(rev) ? undefined : { key: key as string, revision: BigInt(rev as string) },
});

export class PostgresDue {
  readonly #query: Query;
  readonly #parts: DueParts<Part>;
  readonly #wakeups: Wakeups;

  constructor(query: Query, tables: Tables, wakeups: Wakeups) {
    this.#query = query;
    this.#parts = partsOf(tables);
    this.#wakeups = wakeups;
  }

  answer(queries: readonly DueQuery[]): Promise<(DueAnswer | undefined)[]> {
    const isNotified = (query: DueQuery): boolean =>
      (query.kind === 'queue' && this.#wakeups.reaches(query.name)) ||
      (query.kind === 'stream' && this.#wakeups.reaches(streamTopic(query.name))) ||
      (query.kind === 'outbox' && this.#wakeups.reaches(topicOf(query.name)));
    return answerDue(queries, this.#parts, (parts) => this.#send(parts), isNotified);
  }

  async #send(parts: readonly Part[]): Promise<DueRow[]> {
    // The visible limit tells the planner the number of rows. It would otherwise assume 100, and might start JIT.
    const selects = parts.map(({ columns, rows, select }, index) =>
      select(
        `(select * from json_to_recordset($${index + 1}::text::json) as given (at int, ${columns}) limit ${rows.length}) q`,
      ),
    );
    const statement = `select at::text as at, ms, key, rev from (${selects.join('\nunion all ')}) due order by key collate "C"`;
    return (
      await this.#query(
        statement,
        parts.map(({ rows }) => JSON.stringify(rows)),
      )
    ).map(rowOf);
  }
}
