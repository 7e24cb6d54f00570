/** Answers what is due, for all idle features, from one snapshot. */
import type { DueAnswer, DueQuery } from '../../ports/due-work.ts';
import { inStage } from '../queue-model/reading.ts';
import { FINISHED_STATES } from '../support/queue-stages.ts';
import type { Sql } from './driver/connection.ts';
import { leaseLeftMs } from './leases.ts';
import { hasClaimable, onQueue } from './queues/queues.ts';
import { listRecords } from './records.ts';

const NEVER = Number.POSITIVE_INFINITY;

function dueInMsOf(sql: Sql, query: DueQuery): number | undefined {
  switch (query.kind) {
    case 'queue':
      return onQueue(sql, query.name, (model) => (hasClaimable(model) ? 0 : (model.dueInMs ?? NEVER)));
    case 'retention':
      return onQueue(sql, query.name, ({ table, now }) => {
        const times = FINISHED_STATES.map((state) => {
          const finishedAt = table.scan(inStage(state), 1)[0]?.due ?? NEVER;
          return finishedAt + (state === 'dead' ? query.keepDeadMs : query.keepMs);
        });
        return Math.min(...times) - now;
      });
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
