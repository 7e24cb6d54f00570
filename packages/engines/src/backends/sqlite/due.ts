/** Answers what is due, for all idle features, from one snapshot. */
import type { DueAnswer, DueQuery } from '../../ports/due-work.ts';
import type { Sql } from './driver/connection.ts';
import { leaseLeftMs } from './leases.ts';
import { onQueue } from './queues/queues.ts';
import { listRecords } from './records.ts';

const NEVER = Number.POSITIVE_INFINITY;

function dueInMsOf(sql: Sql, query: DueQuery): number | undefined {
  switch (query.kind) {
    case 'queue':
    case 'retention':
      return onQueue(sql, query.name, (model) => model.answer(query));
    case 'outbox':
      return sql.get('select 1 from quorate_outbox where name = ? and why is null', query.name) ? 0 : NEVER;
    case 'lease':
      return leaseLeftMs(sql, query.name);
    case 'alarms': {
      const text =
        'select due from quorate_actor where name = ? and shard = ? and due is not null order by due limit 1';
      const times = query.shards.map((shard) => sql.get<{ due: number }>(text, query.group, shard)?.due ?? NEVER);
      return Math.min(...times) - query.withinMs - sql.now;
    }
    default:
      return undefined;
  }
}

export function answerDue(sql: Sql, query: DueQuery): DueAnswer | undefined {
  if (query.kind === 'records') return { dueInMs: NEVER, records: listRecords(sql, query.prefix, query.limit) };
  const dueInMs = dueInMsOf(sql, query);
  return dueInMs === undefined ? undefined : { dueInMs: Math.max(0, Math.ceil(dueInMs)) };
}
