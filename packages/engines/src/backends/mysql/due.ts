/** Answers `Backend.due` with one statement. Each lookup reads the first entry of an index range, and locks nothing. */
import type { DueAnswer, DueQuery } from '../../ports/due-work.ts';
import { answerDue, type DueParts, type DueRow } from '../support/due-answers.ts';
import type { JobStage } from '../support/queues/queue-stages.ts';
import type { Query, Row } from './client.ts';
import { ALL, BY_KEY, bytes, microseconds, NOW, prefixed, rangeOf, SELECT_BY_KEYS } from './expressions.ts';
import { type Previews, previewColumns } from './queues/previews.ts';
import type { Tables } from './schema.ts';

/**
 * A `select` of `at`, `us`, `name` and `rev`, and its parameters. The last two are those of a record. For a queue, they
 * are its `keyQueue` and the `seq` of its first ready job, and `us` leaves that job out.
 */
type Part = readonly [sql: string, values: readonly unknown[]];

/** Stands for "never" in `least`, which returns null if any argument is null. */
const NEVER_US = 2 ** 53;

/** Evaluates `times`, in microseconds from now, for each row of the table `q`, and selects the earliest. */
function dueIn(
  times: readonly string[],
  rows: readonly Readonly<Record<string, unknown>>[],
  others: string = 'null as name, null as rev',
): Part {
  const row = `select ${Object.keys(rows[0]!).map((column) => `? as ${column}`)}`;
  const earliest = `least(${NEVER_US}, ${times.map((time) => `coalesce(${time}, ${NEVER_US})`)})`;
  const sql = `(select at, ${earliest} as us, ${others} from (${rows.map(() => row).join(' union all ')}) q ${ALL})`;
  return [sql, rows.flatMap(Object.values)];
}

const named = ({ at, name }: { at: number; name: string }): Record<string, unknown> => ({ at, wanted: bytes(name) });

function partsOf({
  stream,
  streamEvent,
  streamRecord,
  queue,
  queueJob,
  outbox,
  lease,
  actor,
  record,
}: Tables): DueParts<Part> {
  const inStage = (stage: JobStage): string =>
    `${queueJob} force index (by_stage) where queue = wanted and stage = '${stage}'`;
  const earliest = (stage: JobStage): string =>
    `(select due_at from ${inStage(stage)} and place = 0 order by ${prefixed('queue, stage, place,')} due_at limit 1) - ${NOW}`;
  const claimable = (stage: JobStage, column: string = '0', offset: number = 0): string =>
    `if((select paused from ${queue} ${BY_KEY} where name = wanted limit 1), null, (select ${column} from ${inStage(stage)} limit ${offset}, 1))`;
  const hinted = `(select if(hint is null, null, 0) from ${queueJob} force index (by_hint) where queue = wanted order by ${prefixed('queue desc,')} hint desc limit 1)`;
  return {
    queue: (queries) =>
      dueIn(
        [claimable('ready', '0', 1), claimable('suspect'), earliest('delayed'), earliest('running'), hinted],
        queries.map((query) => ({ ...named(query), key_queue: bytes(query.keyQueue ?? '') })),
        `key_queue as name, ${claimable('ready', 'seq')} as rev`,
      ),
    retention: (queries) =>
      dueIn(
        [
          `${earliest('completed')} + keep`,
          `${earliest('cancelled')} + keep`,
          `${earliest('dead')} + keep_dead`,
          `${earliest('expired')} + keep_ids`,
        ],
        queries.map((query) => ({
          ...named(query),
          keep: microseconds(query.keepMs),
          keep_dead: microseconds(query.keepDeadMs),
          keep_ids: microseconds(query.keepIdsMs ?? query.keepMs),
        })),
      ),
    outbox: (queries) =>
      dueIn(
        [`(select 0 from ${outbox} force index (next) where name = wanted and why is null limit 1)`],
        queries.map(named),
      ),
    stream: (queries) =>
      dueIn(
        [
          `if(ifnull((select last from ${stream} ${BY_KEY} where name = wanted limit 1), 0) = head, null, 0)`,
          `if((select coalesce(sum(version), 0) from ${streamRecord} ${BY_KEY} where stream = wanted and name = wanted_set) = versions, null, 0)`,
          `(select 0 from ${streamEvent} force index (by_pos) where stream = wanted and pos is null limit 1)`,
        ],
        queries.map((query) => ({
          ...named(query),
          head: query.head,
          wanted_set: bytes(query.set),
          versions: query.versions,
        })),
      ),
    lease: (queries) =>
      dueIn(
        [`coalesce((select until from ${lease} ${BY_KEY} where name = wanted limit 1), 0) - ${NOW}`],
        queries.map(named),
      ),
    // An alarm that is further away is found by a later request.
    alarms: (queries) => [
      queries
        .map(
          () => `(select ? as at, 0 as us, null as name, null as rev from ${actor} force index (due)
where name = ? and shard in (?) and due_at <= (${NOW}) div 1000 + ? limit 1)`,
        )
        .join(' union all '),
      queries.flatMap(({ at, group, shards, withinMs }) => [at, bytes(group), [-1, ...shards], Math.ceil(withinMs)]),
    ],
    records: (queries) => [
      queries
        .map(
          () =>
            `(select ? as at, null as us, name, rev from ${record} ${BY_KEY} where name >= ? and name < ? order by name limit ?)`,
        )
        .join(' union all '),
      queries.flatMap(({ at, prefix, limit }) => [at, ...rangeOf(prefix), limit]),
    ],
  };
}

const isRecord = ({ us }: Row): boolean => us === null;

export class MysqlDue {
  readonly #query: Query;
  readonly #tables: Tables;
  readonly #parts: DueParts<Part>;
  readonly #previews: Previews;

  constructor(query: Query, tables: Tables, previews: Previews) {
    this.#query = query;
    this.#tables = tables;
    this.#parts = partsOf(tables);
    this.#previews = previews;
  }

  answer(queries: readonly DueQuery[]): Promise<(DueAnswer | undefined)[]> {
    return answerDue(queries, this.#parts, async (parts) => {
      const queues = queries.filter((query) => query.kind === 'queue');
      const keyQueue = queues.some((query) => query.keyQueue !== undefined) ? 'due.name' : undefined;
      const due = `(${parts.map(([part]) => part).join('\nunion all ')}) due`;
      const from =
        queues.length === 0
          ? `from ${due}`
          : `, ${previewColumns(this.#tables, keyQueue)}
from ${due} left join ${this.#tables.queueJob} ${BY_KEY} on us > 0 and seq = rev`;
      const values = parts.flatMap(([, own]) => own);
      const { rows } = await this.#query(`${SELECT_BY_KEYS} at, us, name, rev ${from} ${ALL}`, values);
      // The server would sort rows with payloads in a file.
      const records = rows.filter(isRecord).sort((a, b) => Buffer.compare(a['name'] as Buffer, b['name'] as Buffer));
      return [...rows.filter((row) => !isRecord(row)), ...records].map((row) => this.#read(row, queries));
    });
  }

  #read(row: Row, queries: readonly DueQuery[]): DueRow {
    const { us, name, rev } = row;
    const at = Number(row['at']);
    if (isRecord(row)) return { at, record: { key: String(name), revision: BigInt(rev as number) } };
    const inMs = Number(us) >= NEVER_US ? undefined : Number(us) / 1000;
    const query = queries[at]!;
    if (query.kind !== 'queue' || rev === null) return { at, inMs };
    this.#previews.add(query.name, query.keyQueue, row, inMs && Math.ceil(inMs));
    return { at, inMs: 0 };
  }
}
