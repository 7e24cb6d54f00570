/** Runs many seeds in parallel worker processes. Each run is single-threaded and independent of the others. */
import { type ChildProcess, fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { runSeed, type SeedOptions, type SeedResult } from '@quorate/scenarios/core';

export interface Ran {
  readonly run: SeedOptions;
  readonly result: SeedResult;
  /** CPU time used by the run. */
  readonly cpuMs: number;
}

/** A worker's response. */
export type Reply =
  | { readonly kind: 'done'; readonly result: SeedResult; readonly cpuMs: number }
  | { readonly kind: 'failed'; readonly why: string };

/** Runs per worker that may be queued, running or finished ahead of the next result to be yielded. */
const AHEAD = 4;
/**
 * A larger young generation, in MiB. A run allocates mostly short-lived objects, so this saves 10% to 14% of CPU time
 * compared with the default of at most 16 MiB.
 */
const HEAP = ['--min-semi-space-size=32', '--max-semi-space-size=64'];
const WORKER = fileURLToPath(new URL('./seed-worker.ts', import.meta.url));

/** Yields the results in the order of `runs`, regardless of completion order. Kills the workers when iteration ends. */
export async function* runSeeds(runs: Iterable<SeedOptions>, jobs: number): AsyncGenerator<Ran, void> {
  const pool = new Pool(jobs);
  try {
    const inOrder: Promise<Ran>[] = [];
    for (const run of runs) {
      const ran = pool.run(run);
      // Avoid an unhandled rejection. The promise is awaited later, in order.
      ran.catch(() => {});
      inOrder.push(ran);
      if (inOrder.length >= jobs * AHEAD) yield await inOrder.shift()!;
    }
    for (const ran of inOrder) yield await ran;
  } finally {
    pool.end();
  }
}

export async function runHere(run: SeedOptions): Promise<Ran> {
  const before = process.cpuUsage();
  const result = await runSeed(run);
  const { user, system } = process.cpuUsage(before);
  return { run, result, cpuMs: (user + system) / 1000 };
}

class Pool {
  readonly #workers: readonly ChildProcess[];
  readonly #idle: ChildProcess[];
  /** Runs that are waiting for an idle worker. */
  readonly #waiting: ((worker: ChildProcess) => void)[] = [];

  constructor(jobs: number) {
    // Results contain `Map` objects, which JSON serialization would lose.
    this.#workers = Array.from({ length: jobs }, () =>
      fork(WORKER, [], { serialization: 'advanced', execArgv: [...process.execArgv, ...HEAP] }),
    );
    this.#idle = [...this.#workers];
  }

  async run(run: SeedOptions): Promise<Ran> {
    const worker = await this.#take();
    const reply = await ask(worker, run);
    this.#giveBack(worker);
    if (reply.kind === 'failed') throw new Error(`seed ${run.seed}: the simulation failed: ${reply.why}`);
    return { run, result: reply.result, cpuMs: reply.cpuMs };
  }

  #take(): Promise<ChildProcess> {
    const worker = this.#idle.pop();
    return worker === undefined ? new Promise((resolve) => this.#waiting.push(resolve)) : Promise.resolve(worker);
  }

  #giveBack(worker: ChildProcess): void {
    const next = this.#waiting.shift();
    if (next === undefined) this.#idle.push(worker);
    else next(worker);
  }

  end(): void {
    for (const worker of this.#workers) worker.kill();
  }
}

function ask(worker: ChildProcess, run: SeedOptions): Promise<Reply> {
  return new Promise((resolve, reject) => {
    const ended = (status: number | null, signal: string | null): void => {
      worker.off('message', answered);
      reject(new Error(`seed ${run.seed}: the worker process exited with ${signal ?? status}`));
    };
    const answered = (reply: unknown): void => {
      worker.off('exit', ended);
      resolve(reply as Reply);
    };
    worker.once('exit', ended);
    worker.once('message', answered);
    worker.send(run);
  });
}
