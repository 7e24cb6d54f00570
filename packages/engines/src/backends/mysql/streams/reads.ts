/** The statements that load a stream and read its events. Those of several streams can be joined with `union all`. */
import { countFitting } from '../../../ports/outbox-store.ts';
import {
  rangesOf,
  type StoredStreamEvent,
  type StreamRange,
  type StreamSelection,
  type StreamState,
} from '../../../ports/stream-store.ts';
import type { Row } from '../client.ts';
import { BY_KEY, bytes } from '../expressions.ts';
import type { Tables } from '../schema.ts';
import { isVersionedSql, NOW_MS } from './appends.ts';

/** A statement without its first `select`. Its rows have its index among the others as `call_at`. */
export interface Select {
  readonly sql: string;
  readonly values: readonly unknown[];
}

/** The row without a name has the counters. */
export function selectState(
  tables: Tables,
  at: number,
  stream: string,
  selections: readonly StreamSelection[],
): Select {
  const name = bytes(stream);
  const conditions = selections.map(({ slots }) => (slots === undefined ? 'name = ?' : 'name = ? and slot in (?)'));
  const wanted = selections.flatMap(({ set, slots }) =>
    slots === undefined ? [bytes(set)] : [bytes(set), [-1, ...slots]],
  );
  const known = [0, ...selections.flatMap((selection) => selection.known ?? [])];
  const sql = `${at} as call_at, null as name, ifnull(last, 0) as slot, ${NOW_MS} as version, part_ends as value, ${isVersionedSql(tables)} as versioned,
  (select 1 from ${tables.streamEvent} force index (by_pos) where stream = ? and pos is null limit 1) as fresh
from (select 1) one left join ${tables.stream} n on n.name = ?
union all select ${at}, name, slot, version, if(version in (?), '', value), null, null from ${tables.streamRecord} ${BY_KEY}
where stream = ? and (${['false', ...conditions].join(' or ')})`;
  return { sql, values: [name, name, name, known, name, ...wanted] };
}

export function stateOf(rows: readonly Row[]): StreamState {
  const { slot: head, version: nowMs, value: offsets, versioned, fresh } = rows.find((row) => row['name'] === null)!;
  const records = rows
    .filter((row) => row['name'] !== null)
    .map(({ name: set, slot, version, value }) => ({
      set: String(set),
      slot: Number(slot),
      version: Number(version),
      value: String(value),
    }));
  return {
    nowMs: Number(nowMs),
    head: Number(head),
    offsets: JSON.parse(String(offsets ?? '[]')),
    isVersioned: versioned !== null,
    hasUnsequenced: fresh !== null,
    records,
  };
}

/** The columns for `parseRow`. `place` has expressions for the position, the partition and the offset. */
export const eventColumns = (place: string, bodyMax: number): string =>
  `concat_ws(_binary' ', length(body), ${place}, time_ms, version, id, event_key) as fields, headers,
  if(length(body) <= ${bodyMax}, body, '') as body`;

/** A body is empty if it is larger than `bodyMax`. */
export function selectEvents(
  { streamEvent }: Tables,
  at: number,
  stream: string,
  ranges: readonly StreamRange[],
  bodyMax: number,
): Select {
  const conditions = ranges.map(({ partition, after, limit }) =>
    partition === undefined
      ? `pos between ${after + 1} and ${after + limit}`
      : `part = ${partition} and part_pos between ${after + 1} and ${after + limit}`,
  );
  const sql = `${at} as call_at, ${eventColumns('pos, part, part_pos', bodyMax)}
from ${streamEvent} force index (${ranges[0]!.partition === undefined ? 'by_pos' : 'by_part'})
where stream = ? and (${conditions.join(' or ')})`;
  return { sql, values: [bytes(stream)] };
}

/** Parses `size position partition offset time version id key`. One column costs the driver much less than eight. */
export function parseRow(row: Row): { event: StoredStreamEvent; size: number } {
  const fields = String(row['fields']);
  let end = -1;
  const next = (): string => {
    const start = end + 1;
    end = fields.indexOf(' ', start);
    return fields.slice(start, end);
  };
  const size = Number(next());
  const event = {
    position: Number(next()),
    partition: Number(next()),
    offset: Number(next()),
    timeMs: Number(next()),
    version: Number(next()),
    id: next(),
    key: fields.slice(end + 1),
    headers: String(row['headers']),
    body: String(row['body']),
  };
  return { event, size };
}

export function inOrderOf(ranges: readonly StreamRange[], rows: readonly Row[]): SizedEvents {
  const isByPosition = ranges[0]!.partition === undefined;
  const lanes = new Map<number | undefined, Map<number, ReturnType<typeof parseRow>>>();
  for (const row of rows) {
    const parsed = parseRow(row);
    const { position, partition, offset } = parsed.event;
    const lane = lanes.getOrInsertComputed(isByPosition ? undefined : partition, () => new Map());
    lane.set(isByPosition ? position : offset, parsed);
  }
  const [events, sizes]: [StoredStreamEvent[], number[]] = [[], []];
  for (const { partition, after, limit } of ranges) {
    const lane = lanes.get(partition);
    for (let number = after + 1; number <= after + limit; number++) {
      const parsed = lane?.get(number);
      if (parsed === undefined) continue;
      events.push(parsed.event);
      sizes.push(parsed.size);
    }
  }
  return { events, sizes };
}

export interface SizedEvents {
  readonly events: readonly StoredStreamEvent[];
  /** The size of each body in bytes. */
  readonly sizes: readonly number[];
}

/**
 * Implements `read`. Small bodies are returned by the first request. If there are larger ones, it yields
 * their sizes for a second request.
 *
 * @param fetch Returns an empty body for each one that is larger than `bodyMax`.
 */
export async function readBounded(
  ranges: readonly StreamRange[],
  sizeMax: number,
  fetch: (ranges: readonly StreamRange[], bodyMax: number) => Promise<SizedEvents>,
): Promise<readonly StoredStreamEvent[]> {
  const count = ranges.reduce((sum, { limit }) => sum + limit, 0);
  const share = count === 1 && sizeMax > 0 ? ANY_BYTES : Math.floor(sizeMax / count);
  const { events, sizes } = await fetch(ranges, share);
  if (sizeMax === 0 || sizes.every((size) => size <= share)) return events;
  const places = events
    .slice(0, countFitting(sizes, sizeMax))
    .map(({ position, partition, offset }) =>
      ranges[0]!.partition === undefined ? { number: position } : { partition, number: offset },
    );
  return (await fetch(rangesOf(places), ANY_BYTES)).events;
}

const ANY_BYTES = 2 ** 30;
