/** Counts one row in fresh processes. */
import type { Site } from '../queue/site.ts';
import { Remote } from '../rpc.ts';
import type { Counts, Pass } from './counter.ts';
import type { ProcessFunctions, Subject } from './process.ts';
import { ROWS } from './rows.ts';

export type Role = 'caller' | 'worker';

/** The counts per operation of each process that takes part. */
export type Cost = Partial<Record<Role, Counts>>;

export interface Effort {
  /** The sizes of the warm-up and of each pass, as multiples of the row's `count`. */
  readonly warmUp: number;
  readonly pass: number;
}

type Process = Remote<ProcessFunctions>;

/** V8 then optimises a function after a number of calls, however busy the machine is. Optimised code allocates less. */
const STEADY_V8 = ['--no-concurrent-recompilation', '--no-concurrent-osr'];

export async function measureCost(site: Site, subject: Subject, effort: Effort): Promise<Cost> {
  const { count, callers = 1, perCall = 1, worker: mode } = ROWS[subject.row];
  await site.empty();
  const open = async (): Promise<Process> => {
    const remote: Process = new Remote(new URL('./process.ts', import.meta.url), STEADY_V8);
    await remote.ask('open', subject, site.address);
    return remote;
  };
  const caller = await open();
  const worker = mode && (await open());
  const counted = new Map<Role, Process>();
  if (mode !== 'backlog') counted.set('caller', caller);
  if (worker) counted.set('worker', worker);
  const cost: Cost = {};
  let total = 0;

  const run = async (size: number, pass?: Pass): Promise<void> => {
    const calls = Math.ceil((size * count) / perCall);
    total += calls * perCall;
    if (mode === 'backlog') await caller.ask('call', calls, callers).then(() => site.analyze());
    if (pass) for (const remote of counted.values()) await remote.ask('startCounting', pass);
    if (mode === 'backlog') await worker!.ask('startWorking');
    else await caller.ask('call', calls, callers);
    await worker?.ask('handled', total);
    if (mode === 'backlog') await worker!.ask('stopWorking');
    if (pass === undefined) return;
    for (const [role, remote] of counted) {
      const counts = Object.entries(await remote.ask('stopCounting'));
      const each = Object.fromEntries(counts.map(([name, sum]) => [name, sum / (calls * perCall)]));
      cost[role] = { ...cost[role]!, ...each };
    }
  };

  if (mode === 'live') await worker!.ask('startWorking');
  await run(effort.warmUp);
  await run(effort.pass, 'allocation');
  await run(effort.pass / 2, 'promises');
  await Promise.all([caller.stop(), worker?.stop()]);
  return cost;
}
