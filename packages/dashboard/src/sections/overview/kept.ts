/** Connects a number that covers a period to those of its items that still exist. */
import type { Problem } from '@quorate/engines';
import type { Shared } from '../../section.ts';
import type { Params } from '../../views.ts';

/** Failed runs for which signals wait count as stuck too. */
async function withState(shared: Shared, to: Params): Promise<Params> {
  const { workflow, state } = to;
  if (workflow === undefined || state !== 'stuck') return to;
  return (await shared.admin.workflow(workflow).counts({ limit: 1 })).stuck > 0 ? to : { ...to, state: 'failed' };
}

/** Narrows the link of a period's failures to that period, and counts what its list has. */
export async function keptOf(
  shared: Shared,
  { since: finishedSince, count: limit }: Pick<Problem, 'since' | 'count'>,
  to: Params,
): Promise<{ readonly to: Params; readonly kept?: number }> {
  if (finishedSince === undefined) return { to: await withState(shared, to) };
  // A period that has no beginning needs no filter.
  const period = finishedSince.getTime() === 0 ? to : { ...to, finishedSince: finishedSince.toISOString() };
  const { workflow, queue } = to;
  if (workflow !== undefined) {
    const { failed } = await shared.admin.workflow(workflow).counts({ state: 'failed', finishedSince, limit });
    return { to: period, kept: failed };
  }
  if (queue === undefined) return { to };
  const { jobs } = await shared.queue(queue).list('dead', { finishedSince, limit, valueMaxBytes: 0 });
  return { to: { ...period, state: 'dead' }, kept: jobs.length };
}
