/** Connects a number that covers a period to those of its items that still exist. */
import type { Problem } from '@quorate/engines';
import type { Shared } from '../../section.ts';
import type { Params } from '../../views.ts';

/** Narrows the link of a problem to its period, and counts what that list has. */
export async function keptOf(
  shared: Shared,
  { since, count }: Pick<Problem, 'since' | 'count'>,
  to: Params,
): Promise<{ readonly to: Params; readonly kept?: number }> {
  const { workflow, state } = to;
  if (since === undefined || workflow === undefined || state !== 'failed') return { to };
  const { failed } = await shared.admin.workflow(workflow).counts({ finishedSince: since, limit: count });
  return { to: { ...to, finishedSince: since.toISOString() }, kept: failed };
}
