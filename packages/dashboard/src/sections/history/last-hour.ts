/** What the lists of queues and workflows show of the statistics. */
import type { StatsFigures, StatsKind } from '@quorate/engines';
import type { Shared } from '../../section.ts';
import type { Value } from '../../views.ts';
import { badge, group } from '../values.ts';

/** Only the totals are needed, and fewer points cost less. With a whole hour, the period would be widened. */
const INTERVAL_MS = 30 * 60_000;

/** Returns the totals of the last hour by name. A queue that keeps no jobs may be known only from these. */
export async function lastHourOf(shared: Shared, kind: StatsKind): Promise<Map<string, StatsFigures>> {
  return new Map((await shared.admin.stats({ kind, intervalMs: INTERVAL_MS })).map(({ name, total }) => [name, total]));
}

/** Adds the names that are known only from the statistics, so that the result has all that a list shows. */
export const withActive = (stored: readonly string[], lastHour: ReadonlyMap<string, unknown>): string[] =>
  [...new Set([...stored, ...lastHour.keys()])].sort();

export function lastHourCell(figures: StatsFigures | undefined): Value {
  if (figures === undefined) return null;
  const text = (field: 'completed' | 'retried' | 'failed'): string => `${figures[field].toLocaleString('en')} ${field}`;
  return group(
    text('completed'),
    ...(figures.retried === 0 ? [] : [badge(text('retried'), 'warning')]),
    ...(figures.failed === 0 ? [] : [badge(text('failed'), 'bad')]),
  );
}
