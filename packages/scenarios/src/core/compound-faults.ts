/**
 * Adds fault combinations that matter but rarely occur by chance. One is a paused node that resumes inside a network
 * partition; only such a leader can still consider itself leader after being replaced. The other is a client that is
 * suspended for longer than its lease.
 */

import { type Fault, LEADER, type Profile } from '@quorate/sim/nemesis';
import { isolate } from '@quorate/sim/net';
import { parseSeed, SeededStream } from '@quorate/sim/random';

/** How long the partition lasts after the node resumes. */
const EXTRA_PARTITION_MS = 500;

/** Returns the planned faults plus the combinations that the profile's fault families allow. */
export function withCompounds(
  profile: Profile,
  faults: readonly Fault[],
  clients: readonly string[],
): readonly Fault[] {
  const families = profile.rates.map(({ family }) => family);
  const added: Fault[] = [];
  if (families.includes('pause') && families.includes('partition')) added.push(...pausedAndIsolated(profile, faults));
  if (families.includes('suspend')) added.push(...extraSuspends(profile, faults, clients));
  return [...faults, ...added].sort((a, b) => a.atMs - b.atMs);
}

function pausedAndIsolated(profile: Profile, faults: readonly Fault[]): Fault[] {
  const random = new SeededStream(parseSeed(profile.seed), 'compound faults');
  return faults.flatMap(({ kind, atMs }): Fault[] => {
    if (kind !== 'pause' || !random.chance(0.5)) return [];
    const node = random.pick(profile.nodes);
    const forMs = random.between(300, 2500);
    const cuts = isolate(node, profile.nodes);
    return [
      { kind: 'pause', atMs, forMs, nodes: [node] },
      { kind: 'cut', atMs, forMs: forMs + EXTRA_PARTITION_MS, shape: 'isolate whoever is paused', cuts },
    ];
  });
}

/**
 * For each planned suspend, adds up to two faults, each with probability 1/2: a node that is suspended and partitioned
 * at the same time, and a client that is suspended.
 */
function extraSuspends(profile: Profile, faults: readonly Fault[], clients: readonly string[]): Fault[] {
  const random = new SeededStream(parseSeed(profile.seed), 'sleep');
  return faults.flatMap((fault): Fault[] => {
    if (fault.kind !== 'suspend') return [];
    const { atMs } = fault;
    const added: Fault[] = [];
    if (random.chance(0.5)) {
      const node = random.chance(0.5) ? LEADER : random.pick(profile.nodes);
      const forMs = random.between(300, 2500);
      const cuts = isolate(node, profile.nodes);
      // The partition comes first, because each fault looks up the current leader when it starts.
      added.push({ kind: 'cut', atMs, forMs: forMs + EXTRA_PARTITION_MS, shape: 'isolate whoever sleeps', cuts });
      added.push({ kind: 'suspend', atMs, forMs, nodes: [node] });
    }
    if (random.chance(0.5)) {
      added.push({ kind: 'suspend', atMs, forMs: random.between(500, 6000), nodes: [random.pick(clients)] });
    }
    return added;
  });
}
