/** A scheduler that runs each cron job on one of several instances. All contenders use the same server. */
import { type LogFunctionFactory, Logger, parseCronItems, run } from 'graphile-worker';
import pg from 'pg';
import { type ConstructorOptions, PgBoss, type WorkOptions } from 'pg-boss';
import { postgres } from 'quorate/engines/postgres';

export interface JobContender {
  readonly name: string;
  /** Starts an instance that schedules all `jobs` with `cron` (UTC). Resolves with a function that stops it. */
  start(jobs: readonly string[], cron: string, work: (job: string) => void): Promise<() => Promise<unknown>>;
}

const CONNECTIONS = 10;
const SILENT: LogFunctionFactory = () => () => {};

/** Creates a pg-boss contender. `options` sets the polling intervals of schedules, and `polling` that of queues. */
function pgBoss(name: string, options: ConstructorOptions, polling: WorkOptions = {}): JobContender {
  return {
    name,
    async start(jobs, cron, work) {
      const boss = new PgBoss({ max: CONNECTIONS, ...options });
      boss.on('error', () => {});
      await boss.start();
      // In pg-boss a schedule belongs to a queue, so each job needs its own queue.
      for (const job of jobs) {
        await boss.createQueue(job);
        await boss.schedule(job, cron);
        await boss.work(job, polling, async () => work(job));
      }
      return async () => {
        for (const job of jobs) await boss.unschedule(job);
        await boss.stop({ graceful: false });
      };
    },
  };
}

export const JOB_CONTENDERS: readonly JobContender[] = [
  {
    name: 'graphile-worker',
    async start(jobs, cron, work) {
      const pgPool = new pg.Pool({ max: CONNECTIONS });
      const runner = await run({
        pgPool,
        concurrency: CONNECTIONS - 2,
        noHandleSignals: true,
        logger: new Logger(SILENT),
        taskList: Object.fromEntries(jobs.map((job) => [job, async () => work(job)])),
        parsedCronItems: parseCronItems(jobs.map((task) => ({ task, match: cron }))),
      });
      return async () => {
        await runner.stop();
        await pgPool.end();
      };
    },
  },
  pgBoss('pg-boss', {}),
  pgBoss(
    'pg-boss, shortest polling intervals',
    {
      cronMonitorIntervalSeconds: 1,
      cronWorkerIntervalSeconds: 1,
    },
    { pollingIntervalSeconds: 0.5 },
  ),
  {
    name: 'Quorate',
    async start(jobs, cron, work) {
      const pool = new pg.Pool({ max: CONNECTIONS });
      const shared = postgres(pool);
      await shared.prepare();
      for (const job of jobs) await shared.cron(job, { cron }, () => work(job));
      return async () => {
        await shared.close();
        await pool.end();
      };
    },
  },
];
