/** Counts one row. */
import type { Site } from '../queue/site.ts';
import { Remote } from '../rpc.ts';
import type { Counts, Pass } from './counter.ts';
import type { ProcessFunctions } from './process.ts';
import { ROWS, type Subject } from './rows.ts';

export type Role = 'caller' | 'worker';

/** The counts per operation of each process that takes part. */
export type Cost = Partial<Record<Role, Counts>>;

export interface Effort {
  /** The sizes of the warm-up and of each pass, as multiples of the row's `count`. */
  readonly warmUp: number;
  readonly pass: number;
}

type Process = Remote<ProcessFunctions>;

/**
 * Optimised code allocates less. With these flags V8 optimises after a number of calls, however busy the machine is.
 */
export const OPTIMISED: readonly string[] = ['--no-concurrent-recompilation', '--no-concurrent-osr'];
/** Interpreted code allocates the same from its first calls on, whatever the process has run before. */
export const INTERPRETED: readonly string[] = ['--no-turbofan', '--no-maglev', '--no-sparkplug', '--no-flush-bytecode'];

/** A caller and a worker process. Each starts when it is first needed. */
export class Processes implements AsyncDisposable {
  readonly #flags: readonly string[];
  readonly #started = new Map<Role, Process>();

  constructor(flags: readonly string[]) {
    this.#flags = flags;
  }

  get(role: Role): Process {
    return this.#started.getOrInsertComputed(
      role,
      () => new Remote(new URL('./process.ts', import.meta.url), this.#flags),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#started.values().map((each) => each.stop()));
  }
}

export async function measureCost(site: Site, processes: Processes, subject: Subject, effort: Effort): Promise<Cost> {
  const { count, perCall = 1, worker: mode, isAwaited } = ROWS[subject.row];
  await site.empty();
  const caller = processes.get('caller');
  const hasWorker = await caller.ask('open', subject, site.address);
  const worker = hasWorker ? processes.get('worker') : undefined;
  await worker?.ask('open', subject, site.address);
  const counted: Role[] = mode === 'backlog' ? [] : ['caller'];
  if (hasWorker) counted.push('worker');
  const cost: Cost = {};
  let total = 0;

  const run = async (size: number, pass?: Pass): Promise<void> => {
    const calls = Math.ceil((size * count) / perCall);
    total += calls * perCall;
    if (mode === 'backlog') {
      await caller.ask('call', calls);
      await site.analyze();
    }
    if (pass !== undefined) for (const role of counted) await processes.get(role).ask('startCounting', pass);
    if (mode !== 'backlog') await caller.ask('call', calls);
    if (mode !== 'live') await worker?.ask('startWorking');
    if (!isAwaited) await worker?.ask('handled', total);
    if (mode !== 'live') await worker?.ask('stopWorking');
    if (mode === 'after') await caller.ask('collect');
    if (pass === undefined) return;
    for (const role of counted) {
      const sums = Object.entries(await processes.get(role).ask('stopCounting'));
      const each = Object.fromEntries(sums.map(([name, sum]) => [name, sum / (calls * perCall)]));
      cost[role] = { ...cost[role]!, ...each };
    }
  };

  if (mode === 'live') await worker?.ask('startWorking');
  await run(effort.warmUp);
  await run(effort.pass, 'allocation');
  await run(effort.pass, 'promises');
  await worker?.ask('close');
  await caller.ask('close');
  return cost;
}
