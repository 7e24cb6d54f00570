/**
 * Compares Quorate on PostgreSQL and Redis with popular npm packages, on the same server and with the same durability.
 */
import { Redis } from 'ioredis';
import pg from 'pg';
import { type Figure, table } from '../core/report.ts';
import { JOB_CONTENDERS } from './job-contenders.ts';
import { JOB_MEASURES, measureJobs } from './jobs.ts';
import { POSTGRES_LIMITS, redisLimits } from './limit-contenders.ts';
import { limitMeasures, measureLimits } from './limits.ts';
import { POSTGRES_LOCKS, redisLocks } from './lock-contenders.ts';
import { lockMeasures, measureLocks } from './locks.ts';
import { measureAlternating, type Timing } from './measure.ts';
import { measureOutbox, type OutboxSize, outboxMeasures } from './outbox.ts';
import { CONTENDERS } from './outbox-contenders.ts';
import { overheadOnPostgres, overheadOnRedis } from './overhead.ts';
import { type Server, startPostgres, startRedis } from './servers.ts';

export interface EnginesBenchOptions extends OutboxSize, Timing {
  readonly runs: number;
  /** Whether to measure cron jobs, which takes a minute per contender. */
  readonly hasJobs: boolean;
  /** Groups and servers. If none of a kind is named, all of that kind run. */
  readonly only: readonly string[];
}

type Print = (text: string) => void;

const SERVERS = { redis: onRedis, postgres: onPostgres };

/** Runs the selected groups one after the other. */
async function measureGroups(
  only: readonly string[],
  groups: Readonly<Record<string, () => Promise<readonly Figure[]>>>,
): Promise<readonly Figure[]> {
  const figures: Figure[] = [];
  for (const [name, measure] of Object.entries(groups))
    if (only.every((each) => each in SERVERS) || only.includes(name)) figures.push(...(await measure()));
  return figures;
}

export async function benchEngines(options: EnginesBenchOptions, print: Print): Promise<number> {
  const isAll = !options.only.some((name) => name in SERVERS);
  const figures: Figure[] = [];
  for (const [name, measure] of Object.entries(SERVERS))
    if (isAll || options.only.includes(name)) figures.push(...(await measure(options, print)));
  if (figures.length === 0) {
    print('bench: no server is available; install redis-server or postgresql');
    return 2;
  }
  print(`\n${table(figures)}`);
  return 0;
}

async function onRedis(options: EnginesBenchOptions, print: Print): Promise<readonly Figure[]> {
  const { runs, only } = options;
  const server = await startRedis();
  if (server === undefined) {
    print('Skipping Redis: neither redis-server nor valkey-server is installed');
    return [];
  }
  const { port } = server;
  const client = new Redis(port);
  const version = /redis_version:(\S+)/.exec(await client.info('server'))?.[1];
  await client.quit();
  print(`Redis ${version}, appendfsync everysec`);
  const figures = await measureGroups(only, {
    overhead: () => overheadOnRedis(port, options),
    locks: () =>
      measureAlternating(runs, lockMeasures('Redis'), redisLocks(port), (side) => measureLocks(side, options), print),
    limits: () =>
      measureAlternating(
        runs,
        limitMeasures('Redis'),
        redisLimits(port),
        (side) => measureLimits(side, options),
        print,
      ),
  });
  await server.stop();
  return figures;
}

/** Measures on the server in PGHOST, or on a temporary server if PGHOST is not set. */
async function onPostgres(options: EnginesBenchOptions, print: Print): Promise<readonly Figure[]> {
  const { runs, only } = options;
  let server: Server | undefined;
  if (process.env['PGHOST'] === undefined) {
    server = await startPostgres();
    if (server === undefined) {
      print('Skipping PostgreSQL: it is not installed and PGHOST is not set');
      return [];
    }
    // Every PostgreSQL client reads its connection settings from these variables.
    Object.assign(process.env, { PGHOST: '127.0.0.1', PGPORT: `${server.port}`, PGUSER: 'postgres' });
  }
  const client = new pg.Client();
  await client.connect();
  const { rows } = await client.query(
    `select current_setting('server_version') as version, current_setting('fsync') as fsync, current_setting('synchronous_commit') as commit`,
  );
  await client.end();
  const { version, fsync, commit } = rows[0] as Record<string, string>;
  print(`PostgreSQL ${version}, fsync ${fsync}, synchronous_commit ${commit}`);
  const figures = await measureGroups(only, {
    overhead: () => overheadOnPostgres(options),
    locks: () =>
      measureAlternating(
        runs,
        lockMeasures('PostgreSQL'),
        POSTGRES_LOCKS,
        (side) => measureLocks(side, options),
        print,
      ),
    limits: () =>
      measureAlternating(
        runs,
        limitMeasures('PostgreSQL'),
        POSTGRES_LIMITS,
        (side) => measureLimits(side, options),
        print,
      ),
    outbox: () =>
      measureAlternating(runs, outboxMeasures(options), CONTENDERS, ({ open }) => measureOutbox(open, options), print),
    jobs: async () => (options.hasJobs ? measureAlternating(1, JOB_MEASURES, JOB_CONTENDERS, measureJobs, print) : []),
  });
  await server?.stop();
  return figures;
}
