/** Answers `Backend.due` with one statement. Each lookup reads the first entry of an index range, and locks nothing. */
import type { DueAnswer, DueQuery } from '../../ports/due-work.ts';
import { answerDue, type DueParts, type DueRow } from '../support/due-answers.ts';
import type { JobStage } from '../support/queue-stages.ts';
import type { Query, Row } from './client.ts';
import { ALL, BY_KEY, bytes, either, microseconds, NOW, rangeOf, SELECT_BY_KEYS } from './expressions.ts';
import type { Tables } from './schema.ts';

/** A `select` of `at`, `us`, `name` and `rev`, and its parameters. */
type Part = readonly [sql: string, values: readonly unknown[]];

/** Stands for "never" in `least`, which returns null if any argument is null. */
const NEVER_US = 2 ** 53;

/** Evaluates `times`, in microseconds from now, for each row of the table `q`, and selects the earliest. */
function dueIn(times: readonly string[], rows: readonly Readonly<Record<string, unknown>>[]): Part {
  const row = `select ${Object.keys(rows[0]!).map((column) => `? as ${column}`)}`;
  const earliest = `least(${NEVER_US}, ${times.map((time) => `coalesce(${time}, ${NEVER_US})`)})`;
  const sql = `select at, ${earliest} as us, null as name, null as rev from (${rows.map(() => row).join(' union all ')}) q`;
  return [sql, rows.flatMap(Object.values)];
}

/**
 * In a dependent subquery, MySQL follows an index only if the order names its fixed columns, and MariaDB only if not.
 */
const prefixed = (columns: string): string => either('', columns);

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
  const claimable = (stage: JobStage): string =>
    `if((select paused from ${queue} ${BY_KEY} where name = wanted limit 1), null, (select 0 from ${inStage(stage)} limit 1))`;
  const hinted = `(select if(hint is null, null, 0) from ${queueJob} force index (by_hint) where queue = wanted order by ${prefixed('queue desc,')} hint desc limit 1)`;
  return {
    queue: (queries) =>
      dueIn(
        [claimable('ready'), claimable('suspect'), earliest('delayed'), earliest('running'), hinted],
        queries.map(named),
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

function rowOf({ at, us, name, rev }: Row): DueRow {
  if (rev !== null) return { at: Number(at), record: { key: String(name), revision: BigInt(rev as number) } };
  return { at: Number(at), inMs: Number(us) >= NEVER_US ? undefined : Number(us) / 1000 };
}

export class MysqlDue {
  readonly #query: Query;
  readonly #parts: DueParts<Part>;

  constructor(query: Query, tables: Tables) {
    this.#query = query;
    this.#parts = partsOf(tables);
  }

  answer(queries: readonly DueQuery[]): Promise<(DueAnswer | undefined)[]> {
    return answerDue(queries, this.#parts, async (parts) => {
      const sql = `${SELECT_BY_KEYS} at, us, name, rev from (${parts.map(([part]) => part).join('\nunion all ')}) due order by name ${ALL}`;
      return (
        await this.#query(
          sql,
          parts.flatMap(([, values]) => values),
        )
      ).rows.map(rowOf);
    });
  }
}
