import { highestCost, type LossCost, NO_COST } from '../protocol/health.ts';
import type { Roll } from './roll-call.ts';

/**
 * What the loss of `node` would cost one Raft group. `planned` are the voters that the group is about to have, if that
 * is known.
 */
export function lossCostOf(roll: Roll, group: string, node: number, planned: readonly number[] = []): LossCost {
  const present = roll.votersOf(group);
  if (present.length === 0) return { kind: 'unknown', reason: `${group}: no reachable replica has its data yet` };
  const sets = [...present, planned].filter((voters) => voters.includes(node));
  return highestCost(
    sets.map((voters): LossCost => {
      const shortfall = roll.shortfallOf(group, voters, node);
      if (shortfall === undefined) return NO_COST;
      const { able, absences } = shortfall;
      const needed = voters.length === 1 ? 'its only voter is' : 'both of its voters are';
      const why =
        absences.length === 0
          ? `${needed} needed for every write`
          : `${absences.join(', and ')}, so stopping another member would lose the quorum`;
      return { kind: able === 0 ? 'data' : 'availability', reason: `${group}: ${why}` };
    }),
  );
}
