/** Names the group of errors by which a list is filtered. */
import type { Stats, StatsOptions } from '@quorate/engines';
import { describeErrorGroup } from '@quorate/engines/internal';
import type { Params } from '../../views.ts';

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
