/**
 * A profile is the set of fault families, their rates and the baseline conditions of a run, derived from the seed. As
 * in swarm testing (Groce et al., ISSTA 2012), most seeds use only some families, because a run with all of them can
 * hide bugs that a run with few exposes.
 */
import type { LinkQuality } from '../net/index.ts';
import { type Delay, parseSeed, SeededStream, type SeedInput } from '../random/index.ts';
import type { WorldOptions } from '../world/index.ts';

export const FAULT_FAMILIES = [
  'partition',
  'one-way',
  'clog',
  'loss',
  'reset',
  'kill',
  'crash',
  'pause',
  'clock',
  'slow-disk',
  'stuck-sync',
  'disk-full',
  'failed-sync',
  'bit-flip',
  'new-disk',
  'old-disk',
  'suspend',
] as const;
export type FaultFamily = (typeof FAULT_FAMILIES)[number];

/** Families that destroy acknowledged data or stop a node. They affect only a minority of the nodes in a run. */
export const DAMAGING: readonly FaultFamily[] = ['disk-full', 'failed-sync', 'bit-flip', 'new-disk', 'old-disk'];

/** Families that use their own random streams, so that they do not change what a seed draws for the others. */
const SEPARATELY_DRAWN: readonly FaultFamily[] = ['new-disk', 'old-disk', 'suspend'];

export interface FaultRate {
  readonly family: FaultFamily;
  /** The mean time between the starts of two faults of this family. */
  readonly meanIntervalMs: number;
  readonly meanDurationMs: number;
}

export interface Profile {
  readonly seed: string;
  readonly nodes: readonly string[];
  readonly durationMs: number;
  readonly rates: readonly FaultRate[];
  /** The nodes that damaging faults may target. */
  readonly damageable: readonly string[];
  readonly turnMs: number;
  readonly quality: Partial<LinkQuality>;
  readonly syncLatency: Delay;
  /** The constant clock drift of each node. */
  readonly driftPpm: readonly number[];
}

export interface ProfileOptions {
  readonly seed: SeedInput;
  readonly nodes: readonly string[];
  readonly durationMs: number;
  /** The families to choose from. Default: all. */
  readonly families?: readonly FaultFamily[];
  /** Enables all of `families` instead of letting the seed choose a subset. Default false. */
  readonly all?: boolean;
}

/** Derives a run's fault families, rates and baseline conditions from its seed. */
export function drawProfile(options: ProfileOptions): Profile {
  const random = new SeededStream(parseSeed(options.seed), 'profile');
  const asked = options.families ?? FAULT_FAMILIES;
  const families = asked.filter((family) => !SEPARATELY_DRAWN.includes(family));
  const separate = asked.filter((family) => SEPARATELY_DRAWN.includes(family));
  const drawn = families.filter((_, i) => options.all === true || random.chance(i === 0 ? 0.6 : 0.4));
  const chosen = drawn.length === 0 && families.length > 0 ? [random.pick(families)] : drawn;
  const own = (family: FaultFamily): SeededStream => new SeededStream(parseSeed(options.seed), `profile ${family}`);
  const separateRates = separate.flatMap((family) => {
    const stream = own(family);
    const isOn = options.all === true || families.length === 0 || stream.chance(0.3);
    return isOn ? [drawRate(family, options.durationMs, stream)] : [];
  });
  const minority = Math.floor((options.nodes.length - 1) / 2);
  return {
    seed: String(options.seed),
    nodes: options.nodes,
    durationMs: options.durationMs,
    rates: [...chosen.map((family) => drawRate(family, options.durationMs, random)), ...separateRates],
    damageable: random.shuffled(options.nodes).slice(0, minority),
    turnMs: random.pick([0.001, 0.05, 0.05, 0.2, 1]),
    quality: {
      latency: { minMs: random.between(1, 20) / 20, meanMs: random.between(1, 40) / 20 },
      split: random.pick([0, 0.02, 0.1, 0.5]),
    },
    syncLatency: { minMs: random.between(1, 20) / 10, meanMs: random.between(1, 50) / 10 },
    driftPpm: options.nodes.map(() => random.between(-200, 200)),
  };
}

/** Picks a rate between a few faults per run and several per second. Faults of one family can overlap. */
function drawRate(family: FaultFamily, durationMs: number, random: SeededStream): FaultRate {
  const perRun = random.pick([2, 4, 8, 16]);
  const meanIntervalMs = Math.max(200, Math.round(durationMs / perRun));
  const meanDurationMs = random.pick([20, 100, 400, 1000, 2500]);
  return { family, meanIntervalMs, meanDurationMs: Math.min(meanDurationMs, meanIntervalMs * 2) };
}

/** Returns the `World` options for a profile. */
export function worldOptions(profile: Profile): Pick<WorldOptions, 'seed' | 'turnMs' | 'net' | 'disk'> {
  return {
    seed: profile.seed,
    turnMs: profile.turnMs,
    net: { quality: profile.quality },
    disk: { latency: { sync: profile.syncLatency } },
  };
}

/** Formats a profile for printing next to its seed. */
export function describeProfile(profile: Profile): string {
  const { latency, split } = profile.quality;
  const lines = [
    `seed        ${profile.seed}`,
    `nodes       ${profile.nodes.map((node, i) => `${node} (${profile.driftPpm[i]} ppm)`).join(', ')}`,
    `duration    ${profile.durationMs} ms, turns of ${profile.turnMs} ms`,
    `network     ${latency?.minMs} ms + exp ${latency?.meanMs} ms, ${Math.round((split ?? 0) * 100)} % of writes split`,
    `disk        sync ${profile.syncLatency.minMs} ms + exp ${profile.syncLatency.meanMs} ms`,
    `damageable  ${profile.damageable.join(', ') || 'none'}`,
  ];
  for (const rate of profile.rates) {
    lines.push(`fault       ${rate.family} every ${rate.meanIntervalMs} ms for ${rate.meanDurationMs} ms`);
  }
  return lines.join('\n');
}
