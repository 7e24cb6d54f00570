/** Prints the allocated bytes, promises and requests of each operation. Unlike times, they are steady under load. */
import { BASELINE } from '../checkout.ts';
import { Site } from '../queue/site.ts';
import type { Counts } from './counter.ts';
import { type Cost, measureCost } from './measure.ts';
import { type Backend, ROWS, type RowName } from './rows.ts';

export interface CostBenchOptions {
  readonly short: boolean;
  /** Rows and backends. If none of a kind is named, all of that kind run. */
  readonly only: readonly string[];
  /** Another checkout, which is measured too. */
  readonly against: string | undefined;
}

const SERVERS = { postgres: 'PostgreSQL', redis: 'Redis' } as const;
const BACKENDS = Object.keys(SERVERS) as Backend[];
const ROW_NAMES = Object.keys(ROWS) as RowName[];

const digits = (value: number): string => (value >= 100 ? value.toFixed(0) : value.toPrecision(3));

/** Shows the total, and its parts if two processes were counted. */
function cell(cost: Cost, name: keyof Counts, unit = 1): string {
  const parts = Object.values(cost).map((counts) => counts[name] / unit);
  const total = digits(parts.reduce((sum, part) => sum + part));
  return parts.length === 1 ? total : `${total} (${parts.map(digits).join(' + ')})`;
}

export async function benchCost(
  { short, only, against }: CostBenchOptions,
  print: (text: string) => void,
): Promise<number> {
  const known: readonly string[] = [...ROW_NAMES, ...BACKENDS];
  const unknown = only.find((name) => !known.includes(name));
  if (unknown !== undefined) {
    print(`bench: --only accepts ${known.join(', ')}, got ${unknown}`);
    return 2;
  }
  const chosen = <Name extends string>(all: readonly Name[]): readonly Name[] =>
    all.some((name) => only.includes(name)) ? all.filter((name) => only.includes(name)) : all;
  const effort = short ? { warmUp: 0.2, pass: 0.2 } : { warmUp: 2, pass: 1 };
  const contenders = [{ name: 'Quorate' }, ...(against === undefined ? [] : [{ name: BASELINE, checkout: against }])];
  print(`Node.js ${process.versions.node}. Counts per operation, with (caller + worker) where both take part.\n`);
  print('| Operation | Backend | Implementation | kB | Promises | Requests |\n|---|---|---|--:|--:|--:|');
  for (const backend of chosen(BACKENDS)) {
    const site = await Site.start(SERVERS[backend]);
    if (site === undefined) {
      print(`Skipping ${SERVERS[backend]}: it is not installed`);
      continue;
    }
    for (const row of chosen(ROW_NAMES)) {
      if (ROWS[row].isPostgresOnly && backend !== 'postgres') continue;
      for (const { name, ...contender } of contenders) {
        const cost = await measureCost(site, { row, backend, ...contender }, effort);
        const cells = [cell(cost, 'bytes', 1000), cell(cost, 'promises'), cell(cost, 'requests')];
        print(`| ${[ROWS[row].label, SERVERS[backend], name, ...cells].join(' | ')} |`);
      }
    }
    await site.stop();
  }
  return 0;
}
