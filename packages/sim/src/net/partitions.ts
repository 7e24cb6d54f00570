/**
 * A blocked direction from sender to receiver. A network partition is a list of these (a "grudge" in Kingsbury's
 * Jepsen), so asymmetric partitions need no special handling.
 */
import { assert } from '@quorate/patterns/base';

export interface Cut {
  readonly from: string;
  readonly to: string;
}

/** Blocks all traffic between different groups. Nodes in no group are unaffected. */
export function betweenGroups(groups: readonly (readonly string[])[]): Cut[] {
  const cuts: Cut[] = [];
  for (const group of groups) {
    for (const other of groups) {
      if (group === other) continue;
      for (const from of group) for (const to of other) cuts.push({ from, to });
    }
  }
  return cuts;
}

/** Isolates one node from all others. */
export function isolate(node: string, nodes: readonly string[]): Cut[] {
  return betweenGroups([[node], nodes.filter((other) => other !== node)]);
}

/** Splits the nodes into two halves that cannot reach each other, while `middle` reaches both. */
export function bridge(middle: string, nodes: readonly string[]): Cut[] {
  const others = nodes.filter((node) => node !== middle);
  const half = others.length >> 1;
  return betweenGroups([others.slice(0, half), others.slice(half)]);
}

/**
 * Gives every node a different majority. The nodes form a ring in the given order, and each receives only from itself
 * and its nearest neighbours. With an odd number of neighbours, the extra one follows it in the ring.
 */
export function majoritiesRing(nodes: readonly string[]): Cut[] {
  assert(nodes.length >= 3, 'a ring of majorities needs at least three nodes');
  const neighbours = Math.floor(nodes.length / 2);
  const before = Math.floor(neighbours / 2);
  const after = neighbours - before;
  const cuts: Cut[] = [];
  for (const [i, to] of nodes.entries()) {
    for (const [j, from] of nodes.entries()) {
      const offset = (j - i + nodes.length) % nodes.length;
      if (offset > after && offset < nodes.length - before) cuts.push({ from, to });
    }
  }
  return cuts;
}

/** Blocks traffic from `from` to `to`, but not in the reverse direction. */
export function oneWay(from: readonly string[], to: readonly string[]): Cut[] {
  return from.flatMap((sender) =>
    to.filter((receiver) => receiver !== sender).map((receiver) => ({ from: sender, to: receiver })),
  );
}
