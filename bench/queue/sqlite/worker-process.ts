/** One worker process. A peer's worker never yields to the event loop, so the handler itself watches the deadline. */
import { setTimeout as sleep } from 'node:timers/promises';
import { CONTENDERS, connect, type Level, type SqliteQueue } from './contenders.ts';

export type Command =
  | { readonly kind: 'open'; readonly contender: string; readonly path: string; readonly level: Level }
  /** Works until the deadline, or until no job has arrived for `idleMs`. Times are those of `machineMs`. */
  | { readonly kind: 'work'; readonly until: number; readonly idleMs: number; readonly timesJobs?: true }
  | { readonly kind: 'lock'; readonly path: string; readonly forMs: number };

export interface Report {
  readonly handled: number;
  readonly lastAt: number;
  /** With `timesJobs`: the time since each job's `number`. */
  readonly latenciesMs: readonly number[];
}

/** The monotonic clock that the processes of a machine share. */
const machineMs = (): number => Number(process.hrtime.bigint()) / 1e6;

let queue: SqliteQueue | undefined;

async function work({ until, idleMs, timesJobs }: Extract<Command, { kind: 'work' }>): Promise<Report> {
  const report = { handled: 0, lastAt: machineMs(), latenciesMs: [] as number[] };
  let stopped: Promise<unknown> | undefined;
  const stop = queue!.work(({ number }) => {
    report.handled += 1;
    report.lastAt = machineMs();
    if (timesJobs) report.latenciesMs.push(report.lastAt - number);
    if (report.lastAt > until)
      queueMicrotask(() => {
        stopped ??= stop();
      });
  });
  while (stopped === undefined && machineMs() < Math.min(until, report.lastAt + idleMs)) await sleep(20);
  await (stopped ?? stop());
  await queue!.close();
  return report;
}

async function obey(command: Command): Promise<Report | null> {
  if (command.kind === 'work') return work(command);
  if (command.kind === 'open')
    queue = await CONTENDERS.find(({ name }) => name === command.contender)!.open(command.path, command.level);
  else {
    const db = await connect(command.path);
    db.exec('begin immediate');
    setTimeout(() => db.close(), command.forMs);
  }
  return null;
}

// A peer's worker can end with SQLITE_BUSY when processes compete. The others carry on, and so does the measurement.
process.on('unhandledRejection', (error) => {
  if (!String(Object(error).code).startsWith('SQLITE_BUSY')) throw error;
});
process.on('message', async (command: Command) => process.send!({ report: await obey(command) }));
process.on('disconnect', () => process.exit());
