/** Drains a queue with worker processes that are killed and stopped, while the database restarts. */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Queue } from '@quorate/engines';
import { expect, onTestFinished } from 'vitest';

const WORKERS = 3;
const ADD_MAX = 5000;
const WAIT = { timeout: 1_500_000, interval: 250 };
const FAULTS = ['SIGKILL', 'SIGSTOP', 'restart', 'SIGKILL', 'SIGSTOP'] as const;

export interface Payload {
  readonly number: number;
  /** Whether the job also inserts a row into `effects`, in the transaction that completes it. */
  readonly isTransactional: boolean;
  /** Caused by the first attempt that reaches it, while the worker's other jobs are at arbitrary points. */
  readonly fault?: (typeof FAULTS)[number] | undefined;
}

export interface SurvivalOptions {
  readonly queue: Pick<Queue<Payload>, 'name' | 'addMany' | 'get' | 'counts'>;
  /** Source code that defines the workers' coordinator, `shared`. */
  readonly connect: string;
  readonly restartDatabase: () => Promise<void>;
  readonly jobs: number;
  readonly keys: number;
  readonly isTransactional: (number: number) => boolean;
}

const program = (connect: string, queue: string, directory: string): string => `
  import { once } from 'node:events';
  import { existsSync, openSync, writeFileSync, writeSync } from 'node:fs';
  ${connect}
  const directory = ${JSON.stringify(directory)};
  const log = openSync(directory + '/log', 'a');
  async function cause({ number, fault }) {
    if (fault === undefined || existsSync(directory + '/' + number)) return;
    writeFileSync(directory + '/' + number, '');
    const restarted = fault === 'restart' && once(process, 'message');
    await new Promise((resolve) => process.send({ number, fault }, resolve));
    await (restarted || process.kill(process.pid, fault));
  }
  async function run({ key, data }, tx) {
    await tx?.query('insert into effects (key, number) values ($1, $2)', [key, data.number]);
    await cause(data);
    writeSync(log, data.number + '\\n');
  }
  shared.queue(${JSON.stringify(queue)}).work(
    (job) => (job.data.isTransactional ? job.transaction((tx) => run(job, tx)) : run(job)),
    { ttlMs: 2000, pollMs: 100, retryDelayMs: () => 100, attemptsMax: 1000 },
  );
  process.on('disconnect', () => process.exit());`;

/** Checks that every job has completed, and that the jobs of each key first ran in order. */
export async function runWithFaults(options: SurvivalOptions): Promise<void> {
  const { queue, jobs, keys, isTransactional } = options;
  const faults = new Map(FAULTS.map((fault, index) => [Math.floor((jobs * (index + 1)) / 60) * 10, fault]));
  const ids: string[] = [];
  while (ids.length < jobs) {
    const numbers = Array.from({ length: Math.min(ADD_MAX, jobs - ids.length) }, (_, index) => ids.length + index);
    const entries = numbers.map((number) => ({
      key: `k${number % keys}`,
      data: { number, isTransactional: isTransactional(number), fault: faults.get(number) },
    }));
    ids.push(...(await queue.addMany(entries)));
  }

  const directory = mkdtempSync(join(tmpdir(), 'quorate-queue-'));
  const workers = new Set<ChildProcess>();
  const handled: Promise<void>[] = [];
  const stopWorkers = (): void => {
    for (const worker of workers) worker.removeAllListeners('exit').kill('SIGKILL');
  };
  onTestFinished(() => {
    stopWorkers();
    rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
  });
  const handle = async (worker: ChildProcess, { number, fault }: Payload): Promise<void> => {
    if (fault === 'restart') {
      await options.restartDatabase();
      worker.send('restarted', () => {});
    } else if (fault === 'SIGSTOP') {
      // It continues as a stale worker, after another one has completed its job.
      await expect.poll(async () => (await queue.get(ids[number]!))?.state, WAIT).toBe('completed');
      worker.kill('SIGCONT');
    }
  };
  const exits: unknown[] = [];
  const startWorker = (): void => {
    const worker = spawn(
      process.execPath,
      ['--input-type=module', '-e', program(options.connect, queue.name, directory)],
      {
        cwd: fileURLToPath(new URL('.', import.meta.url)),
        stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
      },
    );
    workers.add(worker);
    worker.on('message', (message) => handled.push(handle(worker, message as Payload)));
    worker.on('exit', (code, signal) => {
      exits.push(signal ?? code);
      if (signal === 'SIGKILL') startWorker();
    });
  };
  for (let count = 0; count < WORKERS; count++) startWorker();

  const isOver = async (): Promise<boolean> => {
    const { waiting, delayed, running } = await queue.counts({ limit: 1 });
    return waiting + delayed + running === 0 || exits.some((exit) => exit !== 'SIGKILL');
  };
  await expect.poll(isOver, WAIT).toBe(true);
  expect(exits, 'how workers have exited').toEqual(['SIGKILL', 'SIGKILL']);
  expect((await Promise.all(handled)).length, 'the number of faults').toBe(FAULTS.length);
  stopWorkers();
  expect(await queue.counts()).toMatchObject({ completed: jobs, dead: 0 });

  // A job may run again after a fault, but it must not run for the first time before its predecessor.
  const firstRuns = new Set(readFileSync(join(directory, 'log'), 'utf8').trimEnd().split('\n').map(Number));
  expect(firstRuns.size, 'the number of jobs that have run').toBe(jobs);
  const seen = new Set<number>();
  const early = [...firstRuns].filter((number) => !seen.add(number).has(number - keys) && number >= keys);
  expect(early, 'the jobs that ran before their predecessor').toEqual([]);
}
