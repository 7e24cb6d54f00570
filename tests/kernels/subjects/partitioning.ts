import { HashRing, jumpKey, Maglev, type Placement, partitionOf, Rendezvous } from '@quorate/patterns/partitioning';
import type { Trial } from '../trial.ts';
import { type Random, someKey } from './odd-keys.ts';

const NODES = ['a', 'b', 'c', 'd'];
const KEYS = 64;

const placements = [
  (ids: readonly string[]): Placement => HashRing.of(ids.map((id) => ({ id }))),
  (ids: readonly string[]): Placement => Rendezvous.of(ids.map((id) => ({ id }))),
];

/**
 * A key has the same owner as a number and as a string, keys spread over the nodes, and only a removed node's keys
 * move.
 */
function placementTrial(random: Random): string | undefined {
  const place = placements[random(placements.length)]!;
  const all = place(NODES);
  const gone = NODES[random(NODES.length)]!;
  const rest = place(NODES.filter((id) => id !== gone));
  const first = random(1_000_000);
  const owners = new Set<string>();
  for (let i = 0; i < KEYS; i++) {
    const key = i % 2 === 0 ? someKey(random) : ((first + i) as unknown as string);
    const owner = all.ownerOf(key);
    owners.add(owner);
    if (owner !== all.ownerOf(String(key))) return `${key} has different owners as a number and as a string`;
    if (owner !== gone && rest.ownerOf(key) !== owner)
      return `${key} moved from ${owner} when only ${gone} was removed`;
  }
  return owners.size < 3 ? `${KEYS} keys map to only ${owners.size} of ${NODES.length} nodes` : undefined;
}

/** Numeric keys spread over the partitions, and map to the same partition as their string form. */
function partitionTrial(random: Random): string | undefined {
  const partitions = 16;
  const maglev = Maglev.of(
    NODES.map((id) => ({ id })),
    { tableSize: 251 },
  );
  const ways = [
    (key: string) => partitionOf(key, partitions),
    (key: string) => jumpKey(key, partitions),
    (key: string) => NODES.indexOf(maglev.ownerOf(key)),
  ];
  const first = random(1_000_000);
  for (const [at, way] of ways.entries()) {
    const used = new Set<number>();
    for (let i = 0; i < KEYS; i++) {
      const key = (first + i) as unknown as string;
      if (way(key) !== way(String(key))) return `${key} has different partitions as a number and as a string`;
      used.add(way(key));
    }
    if (used.size < 3) return `method ${at} maps ${KEYS} keys to only ${used.size} partitions`;
  }
  return undefined;
}

export const partitioning: Readonly<Record<string, Trial>> = { placement: placementTrial, partitions: partitionTrial };
