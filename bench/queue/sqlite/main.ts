/** Compares the job queue on SQLite with plainjob and liteque. */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { killOnExit, temporaryDirectory } from '../../cleanup.ts';
import { type Figure, median } from '../../core/report.ts';
import { type Measure, measureAlternating } from '../../engines/measure.ts';
import { addsPerSecond, CALLERS } from '../workloads.ts';
import { CONTENDERS, type Level, PEERS_FOLDER, QUORATE, type SqliteContender } from './contenders.ts';
import type { Command, Report } from './worker-process.ts';

export interface SqliteBenchOptions {
  readonly runs: number;
  readonly short: boolean;
  readonly rows: readonly string[];
  readonly print: (text: string) => void;
}

/** A peer would need minutes for the backlog, so its rate is that of the first `peerMs`. Quorate drains all of it. */
const FULL = { jobs: 100_000, peerMs: 1500, adding: { forMs: 400, warmUpCalls: 1000 }, samples: 15, lockMs: 5000 };
const SHORT = { jobs: 3000, peerMs: 200, adding: { forMs: 100, warmUpCalls: 50 }, samples: 3, lockMs: 500 };
const RUNS_MAX = 3;
const LEVELS: readonly Level[] = ['full', 'normal'];
/** After this time without a commit, a waiting process polls at its lowest rate. */
const IDLE_MS = 450;

const machineMs = (): number => Number(process.hrtime.bigint()) / 1e6;

async function send(child: ChildProcess, command: Command): Promise<Report> {
  child.send(command);
  return (await once(child, 'message'))[0].report;
}

class SqliteBench {
  readonly #options: SqliteBenchOptions;
  readonly #size: typeof FULL;
  readonly #folder = temporaryDirectory('quorate-bench-sqlite-');
  readonly #children = Array.from({ length: 4 }, () =>
    killOnExit(fork(new URL('./worker-process.ts', import.meta.url))).once('exit', (code) => {
      if (code !== 0) throw new Error(`a worker process exited with code ${code}`);
    }),
  );
  #files = 0;

  constructor(options: SqliteBenchOptions) {
    this.#options = options;
    this.#size = options.short ? SHORT : FULL;
  }

  async drain(): Promise<Figure[]> {
    const { jobs } = this.#size;
    const backlogs = new Map<SqliteContender, string>();
    for (const contender of CONTENDERS) {
      backlogs.set(contender, this.#newPath());
      const queue = await contender.open(backlogs.get(contender)!, 'normal');
      await queue.fill(jobs);
      await queue.close();
    }
    const figures: Figure[] = [];
    for (const level of LEVELS)
      for (const processes of [1, 4]) {
        const label = `draining ${jobs.toLocaleString('en-US')} jobs, ${processes === 1 ? '1 process' : `${processes} processes`}`;
        const measure = async (each: SqliteContender) => [
          await this.#drain(each, backlogs.get(each)!, level, processes),
        ];
        figures.push(...(await this.#compare([rate(level, label, 2)], measure)));
      }
    return figures;
  }

  async add(): Promise<Figure[]> {
    const figures: Figure[] = [];
    for (const level of LEVELS) {
      const measures = [rate(level, 'adding one at a time', 1), rate(level, `adding singly, ${CALLERS} callers`, 3)];
      const measure = async (contender: SqliteContender): Promise<number[]> => {
        const queue = await contender.open(this.#newPath(), level);
        const adding = (callers: number) =>
          addsPerSecond(callers, this.#size.adding, async (number) => queue.add({ number }));
        const rates = [await adding(1), await adding(CALLERS)];
        await queue.close();
        return rates;
      };
      figures.push(...(await this.#compare(measures, measure)));
    }
    return figures;
  }

  /** The peers only poll, so these two figures have no comparison. */
  async latency(): Promise<Figure[]> {
    const [{ print }, { samples, lockMs }] = [this.#options, this.#size];
    const [path, child] = [this.#newPath(), this.#children[0]!];
    const queue = await QUORATE.open(path, 'full');
    await send(child, { kind: 'open', contender: QUORATE.name, path, level: 'full' });
    const working = send(child, { kind: 'work', until: Number.MAX_VALUE, idleMs: 3 * IDLE_MS, timesJobs: true });
    for (let sample = 0; sample < samples; sample++) {
      await sleep(IDLE_MS + 10 * Math.random());
      await queue.add({ number: machineMs() });
    }
    const latencyMs = median((await working).latenciesMs).toFixed(1);
    print(`SQLite: from add() to a handler in an idle process: median ${latencyMs} ms (target: under 10)`);

    queue.work(() => {});
    await send(child, { kind: 'lock', path, forMs: lockMs });
    const delays = monitorEventLoopDelay({ resolution: 1 });
    delays.enable();
    await Promise.all(Array.from({ length: CALLERS }, (_, number) => queue.add({ number })));
    delays.disable();
    const delayMs = (delays.max / 1e6).toFixed(1);
    print(
      `SQLite: longest event-loop delay while another process has the write lock for ${lockMs} ms: ${delayMs} ms (target: under 50)`,
    );
    await queue.close();
    return [];
  }

  async stop(): Promise<void> {
    for (const child of this.#children) child.disconnect();
    await Promise.all(this.#children.map((child) => once(child, 'exit')));
  }

  async #drain(contender: SqliteContender, backlog: string, level: Level, processes: number): Promise<number> {
    const [path, children] = [this.#newPath(), this.#children.slice(0, processes)];
    copyFileSync(backlog, path);
    for (const child of children) await send(child, { kind: 'open', contender: contender.name, path, level });
    const startedAt = machineMs();
    const until = contender === QUORATE ? Number.MAX_VALUE : startedAt + this.#size.peerMs;
    const reports = await Promise.all(children.map((child) => send(child, { kind: 'work', until, idleMs: 1000 })));
    rmSync(path);
    const handled = reports.reduce((sum, each) => sum + each.handled, 0);
    if (contender === QUORATE && handled !== this.#size.jobs)
      throw new Error(`Quorate ran ${handled} jobs instead of ${this.#size.jobs}`);
    const lastAt = Math.max(...reports.filter((each) => each.handled > 0).map((each) => each.lastAt));
    return (handled / (lastAt - startedAt)) * 1000;
  }

  #compare(
    measures: Measure[],
    measure: (contender: SqliteContender) => Promise<number[]>,
  ): Promise<readonly Figure[]> {
    return measureAlternating(
      Math.min(RUNS_MAX, this.#options.runs),
      measures,
      CONTENDERS,
      measure,
      this.#options.print,
    );
  }

  #newPath(): string {
    return join(this.#folder, `${++this.#files}.db`);
  }
}

const rate = (level: Level, label: string, target: number): Measure => ({
  label: `SQLite, ${level.toUpperCase()}: ${label}`,
  unit: 'jobs/s',
  better: 'higher',
  target,
});

/** Returns undefined if the peers are not installed. */
export async function benchSqlite(options: SqliteBenchOptions): Promise<Figure[] | undefined> {
  if (PEERS_FOLDER === undefined) {
    options.print(
      'Skipping SQLite: run npm install --prefix FOLDER better-sqlite3@13 plainjob liteque, and set QUORATE_SQLITE_PEERS=FOLDER',
    );
    return undefined;
  }
  const [bench, figures] = [new SqliteBench(options), [] as Figure[]];
  for (const row of ['drain', 'add', 'latency'] as const)
    if (options.rows.includes(row)) figures.push(...(await bench[row]()));
  await bench.stop();
  return figures;
}
