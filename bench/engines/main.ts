/** Patterns on PostgreSQL and Redis beside the packages that people use for them: all on the same server, with the same durability, in turns. */
import { Redis } from 'ioredis';
import pg from 'pg';
import { type Figure, table } from '../core/report.ts';
import { inTurns } from './in-turns.ts';
import { JOB_CONTENDERS } from './job-contenders.ts';
import { JOB_MEASURES, measureJobs } from './jobs.ts';
import { POSTGRES_LIMITS, redisLimits } from './limit-contenders.ts';
import { limitMeasures, measureLimits } from './limits.ts';
import { POSTGRES_LOCKS, redisLocks } from './lock-contenders.ts';
import { lockMeasures, measureLocks } from './locks.ts';
import { measureOutbox, type OutboxSize, outboxMeasures } from './outbox.ts';
import { CONTENDERS } from './outbox-contenders.ts';
import { type Server, startPostgres, startRedis } from './servers.ts';

export interface EnginesBenchOptions extends OutboxSize {
  readonly runs: number;
  /** How long each lock and each limit is measured. */
  readonly forMs: number;
  /** Whether scheduled jobs are measured, which takes a minute for each side. */
  readonly hasJobs: boolean;
}

type Say = (text: string) => void;

export async function benchEngines(options: EnginesBenchOptions, say: Say): Promise<number> {
  const figures = [...(await onRedis(options, say)), ...(await onPostgres(options, say))];
  if (figures.length === 0) {
    say('bench: there is nothing to measure with: install redis-server or postgresql');
    return 2;
  }
  say(`\n${table(figures)}`);
  return 0;
}

async function onRedis({ runs, forMs }: EnginesBenchOptions, say: Say): Promise<readonly Figure[]> {
  const server = await startRedis();
  if (server === undefined) {
    say('neither redis-server nor valkey-server is installed: nothing is measured on Redis');
    return [];
  }
  const { port } = server;
  const client = new Redis(port);
  const version = /redis_version:(\S+)/.exec(await client.info('server'))?.[1];
  await client.quit();
  say(`Redis ${version}, appendfsync everysec`);
  const locks = await inTurns(runs, lockMeasures('Redis'), redisLocks(port), (side) => measureLocks(side, forMs), say);
  const limits = await inTurns(
    runs,
    limitMeasures('Redis'),
    redisLimits(port),
    (side) => measureLimits(side, forMs),
    say,
  );
  await server.stop();
  return [...locks, ...limits];
}

/** On the server that PGHOST names, or else on one of its own. */
async function onPostgres(options: EnginesBenchOptions, say: Say): Promise<readonly Figure[]> {
  const { runs, forMs } = options;
  let server: Server | undefined;
  if (process.env['PGHOST'] === undefined) {
    server = await startPostgres();
    if (server === undefined) {
      say('PostgreSQL is not installed, and PGHOST names no server: nothing is measured on PostgreSQL');
      return [];
    }
    // What all clients of it go by.
    Object.assign(process.env, { PGHOST: '127.0.0.1', PGPORT: `${server.port}`, PGUSER: 'postgres' });
  }
  const client = new pg.Client();
  await client.connect();
  const { rows } = await client.query(
    `select current_setting('server_version') as version, current_setting('fsync') as fsync, current_setting('synchronous_commit') as commit`,
  );
  await client.end();
  const { version, fsync, commit } = rows[0] as Record<string, string>;
  say(`PostgreSQL ${version}, fsync ${fsync}, synchronous_commit ${commit}`);
  const locks = await inTurns(
    runs,
    lockMeasures('PostgreSQL'),
    POSTGRES_LOCKS,
    (side) => measureLocks(side, forMs),
    say,
  );
  const limits = await inTurns(
    runs,
    limitMeasures('PostgreSQL'),
    POSTGRES_LIMITS,
    (side) => measureLimits(side, forMs),
    say,
  );
  const outboxes = await inTurns(
    runs,
    outboxMeasures(options),
    CONTENDERS,
    ({ open }) => measureOutbox(open, options),
    say,
  );
  const jobs = options.hasJobs ? await inTurns(1, JOB_MEASURES, JOB_CONTENDERS, measureJobs, say) : [];
  await server?.stop();
  return [...locks, ...limits, ...outboxes, ...jobs];
}
