/** Prints the allocated bytes, promises and requests of each operation. Unlike times, they are steady under load. */
import { BASELINE, baselines } from '../checkout.ts';
import { installPeers } from '../peers.ts';
import { BEE_QUEUE } from '../queue/bee-queue.ts';
import { Site } from '../queue/site.ts';
import type { Counts } from './counter.ts';
import { type Cost, measureCost, OPTIMISED, Processes } from './measure.ts';
import { type Backend, ROWS, type RowName, SERVERS, type Subject } from './rows.ts';

export interface CostBenchOptions {
  readonly short: boolean;
  /** Rows, backends, and `quorate` or `peers`. If none of a kind is named, all of that kind run. */
  readonly only: readonly string[];
}

const BACKENDS = Object.keys(SERVERS) as Backend[];
const ROW_NAMES = Object.keys(ROWS) as RowName[];
const SIDES = ['quorate', 'peers'];

const digits = (value: number): string => (value >= 100 ? value.toFixed(0) : value.toPrecision(3));

/** Shows the total, and its parts if two processes were counted. */
function cell(cost: Cost, name: keyof Counts, unit = 1): string {
  const parts = Object.values(cost).map((counts) => counts[name] / unit);
  const total = digits(parts.reduce((sum, part) => sum + part));
  return parts.length === 1 ? total : `${total} (${parts.map(digits).join(' + ')})`;
}

export async function benchCost({ short, only }: CostBenchOptions, print: (text: string) => void): Promise<number> {
  const known: readonly string[] = [...ROW_NAMES, ...BACKENDS, ...SIDES];
  const unknown = only.find((name) => !known.includes(name));
  if (unknown !== undefined) {
    print(`bench: --only accepts ${known.join(', ')}, got ${unknown}`);
    return 2;
  }
  const chosen = <Name extends string>(all: readonly Name[]): readonly Name[] =>
    all.some((name) => only.includes(name)) ? all.filter((name) => only.includes(name)) : all;
  const effort = short ? { warmUp: 0.4, pass: 0.4 } : { warmUp: 3, pass: 1 };
  const subjectsOf = (row: RowName, backend: Backend): Subject[] => {
    const { peers, isPostgresOnly } = ROWS[row];
    const subjects: Subject[] = [];
    if (isPostgresOnly && backend !== 'postgres') return subjects;
    if (chosen(SIDES).includes('quorate')) subjects.push({ row, backend });
    subjects.push(...baselines((checkout) => ({ row, backend, checkout })));
    if (chosen(SIDES).includes('peers') && peers?.[backend]) subjects.push({ row, backend, peer: peers[backend] });
    return subjects;
  };
  const plan = chosen(BACKENDS).map((backend) => ({
    server: SERVERS[backend],
    subjects: chosen(ROW_NAMES).flatMap((row) => subjectsOf(row, backend)),
  }));
  if (plan.some(({ subjects }) => subjects.some(({ peer }) => peer === 'bee-queue'))) installPeers([BEE_QUEUE], print);
  print(`Node.js ${process.versions.node}. Counts per operation, with (caller + worker) where both take part.\n`);
  print('| Operation | Backend | Implementation | kB | Promises | Requests |\n|---|---|---|--:|--:|--:|');
  for (const { server, subjects } of plan) {
    const site = await Site.start(server);
    if (site === undefined) {
      print(`Skipping ${server}: it is not installed`);
      continue;
    }
    for (const subject of subjects) {
      await using processes = new Processes(OPTIMISED);
      const cost = await measureCost(site, processes, subject, effort);
      const name = subject.peer ?? (subject.checkout === undefined ? 'Quorate' : BASELINE);
      // bee-queue has a driver of its own.
      const requests = subject.peer === 'bee-queue' ? '' : cell(cost, 'requests');
      const cells = [
        ROWS[subject.row].label,
        server,
        name,
        cell(cost, 'bytes', 1000),
        cell(cost, 'promises'),
        requests,
      ];
      print(`| ${cells.join(' | ')} |`);
    }
    await site.stop();
  }
  return 0;
}
