/** The recorded counts of the main operations, which a test keeps from growing. */
import { readFileSync, writeFileSync } from 'node:fs';
import { Site } from '../queue/site.ts';
import type { Counts } from './counter.ts';
import { INTERPRETED, measureCost, Processes } from './measure.ts';
import { type Backend, type RowName, SERVERS, type Subject } from './rows.ts';

/** Rows with fixed batch sizes. Workflows come last, because they leave promise hooks on in the process. */
export const BUDGETED_ROWS = ['add', 'limit', 'lock', 'drain', 'consume', 'run-batch'] as const satisfies RowName[];

export type BudgetedRow = (typeof BUDGETED_ROWS)[number];

/** How far a count may exceed its recorded value. */
const MARGIN = 0.15;
const EFFORT = { warmUp: 0.2, pass: 0.2 };
const FILE = new URL('./budgets.json', import.meta.url);
const NAMES = ['bytes', 'promises', 'requests'] as const;

/** Counts rows on one server. They share two processes, because starting one costs more than a row. */
export class BudgetMeter implements AsyncDisposable {
  readonly #site: Site;
  readonly #processes = new Processes(INTERPRETED);

  constructor(site: Site) {
    this.#site = site;
  }

  /** Returns the counts of the caller and the worker together. */
  async count(subject: Subject): Promise<Counts> {
    const parts = Object.values(await measureCost(this.#site, this.#processes, subject, EFFORT));
    const sum = (name: keyof Counts): number => Number(parts.reduce((all, part) => all + part[name], 0).toPrecision(3));
    return { bytes: sum('bytes'), promises: sum('promises'), requests: sum('requests') };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#processes[Symbol.asyncDispose]();
    await this.#site.stop();
  }
}

/** Returns the counts that exceed the row's budget, each with its recorded value. */
export function overBudget(
  backend: Backend,
  row: BudgetedRow,
  counts: Counts,
): Partial<Record<keyof Counts, { readonly counted: number; readonly recorded: number }>> {
  const recorded: Counts = JSON.parse(readFileSync(FILE, 'utf8'))[backend][row];
  const exceeded = NAMES.filter((name) => !(counts[name] <= recorded[name] * (1 + MARGIN)));
  return Object.fromEntries(exceeded.map((name) => [name, { counted: counts[name], recorded: recorded[name] }]));
}

/** Counts every row again, and rewrites the file. Returns the exit status. */
export async function recordBudgets(print: (text: string) => void): Promise<number> {
  const recorded: Record<string, Record<string, Counts>> = {};
  for (const backend of Object.keys(SERVERS) as Backend[]) {
    const site = await Site.start(SERVERS[backend]);
    if (site === undefined) {
      print(`bench: --record needs ${SERVERS[backend]}, which is not installed`);
      return 2;
    }
    await using meter = new BudgetMeter(site);
    recorded[backend] = {};
    for (const row of BUDGETED_ROWS) {
      recorded[backend][row] = await meter.count({ row, backend });
      print(`${backend}, ${row}: ${JSON.stringify(recorded[backend][row])}`);
    }
  }
  writeFileSync(FILE, `${JSON.stringify(recorded, undefined, 2)}\n`);
  return 0;
}
