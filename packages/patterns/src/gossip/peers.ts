import { type RandomNumber, randomBelow, randomSample } from '../base/index.ts';

/** The membership from which gossip peers are chosen. `members` may include `self`, which is never chosen. */
export interface GossipPeers {
  readonly self: string;
  readonly members: readonly string[];
}

/**
 * The limit on random draws per peer. Drawing is used only if there are over four times as many members as peers
 * needed, so each draw fails with probability at most 1/4.
 */
const TRIES_PER_PEER = 32;

/**
 * Chooses up to `count` distinct members other than `self`, uniformly at random. O(count²) for a small `count`,
 * otherwise O(members).
 */
export function choosePeers(random: RandomNumber, { self, members }: GossipPeers, count: number): string[] {
  if (members.length <= 4 * (count + 1))
    return randomSample(
      random,
      members.filter((member) => member !== self),
      count,
    );
  const chosen: string[] = [];
  // Bound the tries: with duplicate members or a broken random source, the loop might never finish.
  for (let tries = TRIES_PER_PEER * count; chosen.length < count && tries > 0; tries--) {
    const member = members[randomBelow(random, members.length)]!;
    if (member !== self && !chosen.includes(member)) chosen.push(member);
  }
  if (chosen.length === count) return chosen;
  const rest = [...new Set(members)].filter((member) => member !== self && !chosen.includes(member));
  return [...chosen, ...randomSample(random, rest, count - chosen.length)];
}
