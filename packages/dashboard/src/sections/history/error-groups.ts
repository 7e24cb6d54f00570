/** Names the group of errors by which a list is filtered. */
import type { Stats, StatsOptions } from '@quorate/engines';
import { describeErrorGroup } from '@quorate/engines/internal';
import type { Block, Params } from '../../views.ts';
import { link, notice } from '../values.ts';

const HOUR_MS = 3_600_000;
/** The last hour is cheaper to read than all that is kept, and usually has the group. */
const PERIODS: readonly StatsOptions[] = [{}, { since: new Date(0), intervalMs: 24 * HOUR_MS }];

/** Describes the group whose id is the parameter `error`. Returns that id if the statistics no longer have it. */
export async function errorGroupTitle(
  owner: { stats(options: StatsOptions): Promise<Stats> },
  { error: id = '' }: Params,
): Promise<string> {
  for (const period of PERIODS) {
    const group = (await owner.stats(period)).errors.find((each) => each.id === id);
    if (group !== undefined) return describeErrorGroup(group);
  }
  return id;
}

/** Says which error the lists below it are limited to, and links to the view `all` without that filter. */
export async function errorNotice(
  owner: Parameters<typeof errorGroupTitle>[0],
  all: Params,
  params: Params,
): Promise<Block[]> {
  if (!params['error']) return [];
  const text = `Only the work whose last error is: ${await errorGroupTitle(owner, params)}`;
  return [notice(text, 'warning', link('Show all', all))];
}
