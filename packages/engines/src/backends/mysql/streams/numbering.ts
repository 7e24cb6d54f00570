/** Gives positions to the rows that have become visible, on the condition that the counter is unchanged. */
import {
  STREAM_PAGE_MAX,
  STREAM_READ_MAX_BYTES,
  type StoredStreamEvent,
  type StreamRange,
} from '../../../ports/stream-store.ts';
import { indexesIn, type Plan, planned } from '../../support/stream-log.ts';
import type { Query, Row } from '../client.ts';
import { underCounter } from '../counter-update.ts';
import { ALL, BY_KEY, bytes, SELECT_BY_KEYS, withoutSafeUpdates } from '../expressions.ts';
import { type Given, parametersOf, tableOf } from '../queues/job-table.ts';
import type { Tables } from '../schema.ts';
import { eventColumns, parseRow, type Select } from './reads.ts';

export type MysqlPlan = Plan<{ readonly seq: number }>;

/**
 * Selects the counters and the oldest rows without a position, from one snapshot. It has the column names of
 * `selectState`, so that the two can share a statement.
 */
export function selectUnnumbered({ stream: counters, streamEvent }: Tables, at: number, stream: string): Select {
  const sql = `${at} as call_at, null as name, last as slot, last_ms as version, part_ends as value, null as versioned, null as fresh
from ${counters} where name = ?
union all (select ${at}, null, seq, time_ms, null, hash, partitions from ${streamEvent} force index (by_pos)
  where stream = ? and pos is null order by seq limit ${STREAM_PAGE_MAX})`;
  return { sql, values: [bytes(stream), bytes(stream)] };
}

/** Returns undefined if no row is waiting, and the partition count to create the stream with if it has no counters. */
export function planOf(rows: readonly Row[]): MysqlPlan | number | undefined {
  const counters = rows.find(({ value }) => value !== null);
  const events = rows
    .filter((row) => row !== counters)
    .map(({ slot, version, versioned, fresh }) => ({
      seq: Number(slot),
      timeMs: Number(version),
      hash: Number(versioned),
      partitions: Number(fresh),
    }))
    .sort((a, b) => a.seq - b.seq);
  if (events.length === 0 || counters === undefined) return events[0]?.partitions;
  const { slot: head, version: timeMs, value: offsets } = counters;
  const seen = { head: Number(head), timeMs: Number(timeMs), offsets: JSON.parse(String(offsets)) };
  return planned(seen, events, events.length === STREAM_PAGE_MAX);
}

/** Returns false if the plan is outdated. */
export async function apply(query: Query, tables: Tables, stream: string, plan: MysqlPlan): Promise<boolean> {
  const { seen, tail, events, places } = plan;
  const given: Given = {
    by: 'seq',
    columns: ['new_pos', 'new_part', 'new_offset', 'new_ms'],
    rows: places.map((place, at) => [events[at]!.seq, place.position, place.partition, place.offset, place.timeMs]),
  };
  const sql = `update ${underCounter(tables.stream, `${tableOf(given)} straight_join ${tables.streamEvent} ${BY_KEY} on seq = wanted`)}
set pos = new_pos, part = new_part, part_pos = new_offset, time_ms = new_ms, n.last = ?, n.last_ms = ?, n.part_ends = ?`;
  const counters = [tail.head, tail.timeMs, bytes(JSON.stringify(tail.offsets))];
  return (
    (await query(withoutSafeUpdates(sql), [bytes(stream), seen.head, ...parametersOf(given), ...counters])).count > 0
  );
}

/**
 * Reads the plan's events in each range by their primary key, so that it need not wait for `apply`. A range with a
 * body that exceeds its equal share of the size limit gets no events.
 */
export async function readPlanned(
  query: Query,
  { streamEvent }: Tables,
  plan: MysqlPlan,
  ranges: readonly StreamRange[],
): Promise<StoredStreamEvent[][]> {
  const lists = indexesIn(plan, ranges);
  const seqs = lists.flat().map((at) => plan.events[at]!.seq);
  if (seqs.length === 0) return lists.map(() => []);
  const share = Math.floor(STREAM_READ_MAX_BYTES / seqs.length);
  const sql = `${SELECT_BY_KEYS} ${eventColumns('seq, 0, 0', share)} from ${streamEvent} ${BY_KEY}
where seq in (${seqs}) and length(body) <= ${share} ${ALL}`;
  const bySeq = new Map((await query(sql)).rows.map(parseRow).map(({ event }) => [event.position, event]));
  return lists.map((list) => {
    const events = list.map((at) => bySeq.get(plan.events[at]!.seq));
    return events.includes(undefined) ? [] : events.map((event, n) => Object.assign(event!, plan.places[list[n]!]));
  });
}
