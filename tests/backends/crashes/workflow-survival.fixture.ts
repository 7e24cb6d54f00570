/** Executes runs in worker processes that are killed, and then replaced one by one with a new version. */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import type { Coordinator, WorkflowRunSummary } from '@quorate/engines';
import { expect, onTestFinished } from 'vitest';

export const RUNS = 2000;
const WORKERS = 2;
const KILLS = 4;
const WAIT = { timeout: 600_000, interval: 100 };

export interface SurvivalOptions {
  readonly shared: Pick<Coordinator<unknown>, 'workflow' | 'workflows'>;
  /** Starts a process that runs `program` with a coordinator `shared` in scope. */
  start(program: string): ChildProcess;
  /** Source code of a function that inserts `n` into a table, in `tx`. Without it, the runs have no transaction. */
  readonly book?: string;
}

/** Version 2 adds a step, so it cannot replay the runs of version 1. */
const program = (version: number, book: string | undefined): string => `
  const book = ${book};
  const shipping = shared.workflow('shipping', (wf, n) => wf.step('send', () => -n));
  const code = (version) => async (wf, n) => {
    if (version === 2) await wf.step('check', () => true);
    const doubled = await wf.step('double', () => new Promise((resolve) => setTimeout(resolve, 5, 2 * n)));
    if (book) await wf.transaction('book', (tx) => book(tx, n));
    const [paid, sent] = await Promise.all([wf.receive('payment'), wf.child('ship', shipping, n), wf.sleep('pause', 50)]);
    return [version, doubled, paid, sent];
  };
  const before = ${version} === 2 ? { 1: code(1) } : {};
  const orders = shared.workflow('orders', code(${version}), { version: ${version}, before, attemptsMax: 20 });
  for (const each of [orders, shipping]) each.work({ ttlMs: 2000, pollMs: 100, concurrentMax: 20 });
  process.on('SIGTERM', () => shared.close({ jobsMs: 10_000 }).then(() => process.exit(0)));
  process.on('disconnect', () => process.exit());
  process.send('ready');`;

/** Checks the result of every run. The first half starts with version 1, and the second with version 2. */
export async function runWithFaults({ shared, start, book }: SurvivalOptions): Promise<void> {
  const [first, second] = [1, 2].map((version) => shared.workflow<number>('orders', async () => {}, { version }));
  const workers: ChildProcess[] = [];
  onTestFinished(() => {
    for (const worker of workers) worker.kill('SIGKILL');
  });
  const launch = async (slot: number, version: number): Promise<void> => {
    workers[slot] = start(program(version, book));
    await once(workers[slot], 'message');
  };
  const replace = async (slot: number, signal: NodeJS.Signals, version: number): Promise<unknown> => {
    const exit = once(workers[slot]!, 'exit');
    workers[slot]!.kill(signal);
    const [code, killedBy] = await exit;
    await launch(slot, version);
    return killedBy ?? code;
  };
  const status = async () => (await shared.workflows()).find(({ name }) => name === 'orders')!;
  const numbers = [...Array(RUNS).keys()];
  const versionOf = (n: number): number => (n < RUNS / 2 ? 1 : 2);
  for (let slot = 0; slot < WORKERS; slot++) await launch(slot, 1);

  // Each fault comes right after a wave of runs has started, and while the previous wave gets its signals.
  const faults = [...Array(KILLS).fill('SIGKILL'), ...Array(WORKERS).fill('SIGTERM'), 'SIGKILL', 'SIGKILL'];
  const waveOf = (index: number): number[] => numbers.filter((n) => Math.floor((n * faults.length) / RUNS) === index);
  const signal = (wave: number[]): Promise<unknown> =>
    Promise.all(wave.map((n) => first!.signal(`${n}`, 'payment', n + 0.5)));
  const exits: unknown[] = [];
  let interrupted = 0;
  for (const [index, fault] of faults.entries()) {
    await Promise.all(waveOf(index).map((n) => (versionOf(n) === 1 ? first : second)!.start(`${n}`, n)));
    await signal(waveOf(index - 1));
    interrupted += (await status()).running;
    exits.push(await replace(index % WORKERS, fault, index < KILLS ? 1 : 2));
  }
  await signal(waveOf(faults.length - 1));
  await expect.poll(status, WAIT).toMatchObject({ queued: 0, running: 0, waiting: 0 });
  expect(exits, 'how the workers have exited').toEqual(faults.map((fault) => (fault === 'SIGTERM' ? 0 : fault)));
  expect(interrupted, 'the runs that were running at a fault').toBeGreaterThan(0);
  expect((await first!.list('stuck')).runs, 'the stuck runs').toEqual([]);

  const runs: WorkflowRunSummary<number>[] = [];
  let cursor: string | undefined;
  do {
    const page = await first!.list('completed', { limit: 1000, cursor });
    runs.push(...page.runs);
    cursor = page.next;
  } while (cursor !== undefined);
  const results = runs.toSorted((a, b) => a.input - b.input).map(({ result }) => result);
  expect(results).toEqual(numbers.map((n) => [versionOf(n), 2 * n, n + 0.5, -n]));
}
