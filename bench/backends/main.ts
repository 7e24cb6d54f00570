/** Compares workflows, queues, streams and actors on every backend with the strongest peers, across two processes. */
import { BASELINE, baselines } from '../checkout.ts';
import { againstBestOf, type Figure, table } from '../core/report.ts';
import { measureAlternating } from '../engines/measure.ts';
import { Remote } from '../rpc.ts';
import type { CallerFunctions } from './caller.ts';
import { BACKENDS, type Contender, PEERS, type Site } from './contenders.ts';
import { delayedUrl } from './delay.ts';
import { ROWS, type RowName } from './rows.ts';
import type { Feature } from './system.ts';

export interface BackendBenchOptions {
  readonly runs: number;
  readonly short: boolean;
  /** Rows, sizes, delays, backends and peers. If none of a kind is named, all of that kind run. */
  readonly only: readonly string[];
}

interface Entrant {
  readonly name: string;
  readonly site: Site;
  readonly caller: Remote<CallerFunctions>;
}

type Print = (text: string) => void;

const SIZES = [
  { id: 'small', label: '100 bytes', bytes: 100 },
  { id: 'large', label: '100 kB', bytes: 100_000 },
] as const;
/** What is added to each round trip. */
const DELAYS = [
  { id: 'loopback', ms: 0 },
  { id: '1ms', ms: 1 },
  { id: '10ms', ms: 10 },
] as const;
const WARM_UP_CALLS: Record<Feature, number> = { workflows: 1000, jobs: 5000, events: 5000, actors: 4000 };
const ROW_NAMES = (Object.keys(ROWS) as RowName[]).map((id) => ({ id }));

async function enter(
  contenders: readonly Contender[],
  feature: Feature,
  delayMs: number,
  print: Print,
): Promise<Entrant[]> {
  const entrants: Entrant[] = [];
  for (const { name, library, features, isDirectOnly, checkout, start } of contenders) {
    if (!features.includes(feature) || (isDirectOnly && delayMs > 0)) continue;
    const site = await start(print, checkout);
    if (site === undefined) {
      print(`Skipping ${name}: it is not installed`);
      continue;
    }
    const caller = new Remote<CallerFunctions>(new URL('./caller.ts', import.meta.url));
    const url = await delayedUrl(site.url, delayMs);
    await caller.ask('open', library, { url, delayMs, directUrl: site.url, features: [feature], checkout });
    entrants.push({ name, site, caller });
  }
  return entrants;
}

async function leave({ site, caller }: Entrant): Promise<void> {
  await caller.ask('close');
  await caller.stop();
  await site.stop();
}

export async function benchBackends({ runs, short, only }: BackendBenchOptions, print: Print): Promise<number> {
  const known = [...ROW_NAMES, ...SIZES, ...DELAYS, ...BACKENDS, ...PEERS].map(({ id }) => id);
  const unknown = only.find((name) => !known.includes(name));
  if (unknown !== undefined) {
    print(`bench: --only accepts ${known.join(', ')}, got ${unknown}`);
    return 2;
  }
  const chosen = <T extends { readonly id: string }>(all: readonly T[]): readonly T[] =>
    all.some(({ id }) => only.includes(id)) ? all.filter(({ id }) => only.includes(id)) : all;
  const rows = chosen(ROW_NAMES).map(({ id }) => ({ id, ...ROWS[id] }));
  const forMs = short ? 300 : 1500;
  const backends = chosen(BACKENDS).flatMap((backend) => [
    backend,
    ...baselines((checkout) => ({ ...backend, name: `${backend.name}, ${BASELINE}`, checkout })),
  ]);
  const isPeer = (name: string): boolean => PEERS.some((peer) => peer.name === name);
  const figures: Figure[] = [];
  print(`Node.js ${process.versions.node}`);
  for (const { ms: delayMs } of chosen(DELAYS)) {
    const groups = Map.groupBy(
      rows.filter((row) => delayMs === 0 || row.isDelayed),
      (row) => row.feature,
    );
    const sizes = delayMs === 0 ? chosen(SIZES) : [SIZES[0]];
    for (const [feature, own] of groups) {
      const entrants = await enter([...chosen(PEERS), ...backends], feature, delayMs, print);
      const warmUpCalls = WARM_UP_CALLS[feature] / (short ? 20 : 1);
      for (const { caller } of entrants) await caller.ask('warmUp', feature, warmUpCalls, SIZES[0].bytes);
      for (const size of sizes) {
        for (const { id, label, unit, better, isSmallOnly, targets = {} } of own) {
          if (isSmallOnly && size.id === 'large') continue;
          const [figure] = await measureAlternating(
            id === 'late-signal' ? 1 : runs,
            [{ label: `${label}, ${delayMs === 0 ? size.label : `${delayMs} ms per round trip`}`, unit, better }],
            entrants,
            async ({ caller }) => [await caller.ask('measure', id, forMs, size.bytes)],
            print,
          );
          const hasTargets = size.id === 'small' && delayMs === 0;
          figures.push(againstBestOf({ ...figure!, targets: hasTargets ? targets : {} }, isPeer));
        }
      }
      await Promise.all(entrants.map(leave));
    }
  }
  print(`\n${table(figures)}`);
  return 0;
}
