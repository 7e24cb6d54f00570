/** The job queues that are compared. Each peer has the settings that its documentation recommends for throughput. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { Queue, Worker } from 'bullmq';
import { type LogFunctionFactory, Logger, makeWorkerUtils, run } from 'graphile-worker';
import { Redis } from 'ioredis';
import pg from 'pg';
import { PgBoss } from 'pg-boss';
import type { Coordinator, CoordinatorOptions } from 'quorate/engines';
import { BASELINE, baselines, importFrom } from '../checkout.ts';
import { type Address, CONNECTIONS, postgresConfig, type ServerKind } from './address.ts';
import { openBeeQueue } from './bee-queue.ts';

export interface Payload {
  readonly number: number;
}

export interface NewJob {
  readonly data: Payload;
  /** Only Quorate supports these. */
  readonly key?: string;
  readonly delayMs?: number;
}

export interface QueueClient {
  add(job: NewJob): Promise<unknown>;
  addMany(jobs: readonly NewJob[]): Promise<unknown>;
  /** Starts a worker, which runs until `close`. Only Quorate has `keepMs`. */
  work(handle: (data: Payload) => void, keepMs?: number): Promise<unknown>;
  /** Whether the server still has a claimed job that has not been acknowledged. */
  hasRunning(): Promise<boolean>;
  /** Reads what a dashboard shows. Only Quorate has it. */
  inspect?(): Promise<unknown>;
  /** Writes a key of the same cluster. */
  put?(key: string, value: string): Promise<unknown>;
  close(): Promise<unknown>;
}

export interface Contender {
  readonly name: string;
  readonly server: ServerKind;
  /** Set if it is Quorate in another checkout. */
  readonly checkout?: string;
  open(address: Address): Promise<QueueClient>;
}

const QUEUE = 'bench';
const SILENT: LogFunctionFactory = () => () => {};

function openPool(address: Address): pg.Pool {
  const ignore = (): void => {};
  return new pg.Pool(postgresConfig(address)).on('error', ignore).on('connect', (client) => client.on('error', ignore));
}

/** Quorate runs with its defaults, so it keeps the completed jobs unless a row sets `keepMs`. */
function quorateClient<Tx>(shared: Coordinator<Tx>, disconnect: () => unknown, shards?: number): QueueClient {
  const queue = shared.queue<Payload>(QUEUE, { shards });
  return {
    add: ({ data, ...options }) => queue.add(data, options),
    addMany: (jobs) => queue.addMany(jobs),
    work: async (handle, keepMs) => queue.work(async ({ data }) => handle(data), { keepMs }),
    hasRunning: async () => (await queue.list('running', { limit: 1 })).jobs.length > 0,
    inspect: () => Promise.all([queue.counts({ limit: 100_000 }), queue.list('waiting'), queue.list('delayed')]),
    close: () => shared.close().then(disconnect),
  };
}

const bullmq: Contender = {
  name: 'BullMQ',
  server: 'Redis',
  async open({ port }) {
    const connection = new Redis(port, '127.0.0.1', { maxRetriesPerRequest: null });
    const queue = new Queue<Payload>(QUEUE, { connection, defaultJobOptions: { removeOnComplete: true } });
    await queue.waitUntilReady();
    let worker: Worker<Payload> | undefined;
    return {
      add: ({ data }) => queue.add(QUEUE, data),
      addMany: (jobs) => queue.addBulk(jobs.map(({ data }) => ({ name: QUEUE, data }))),
      work(handle) {
        worker = new Worker<Payload>(QUEUE, async ({ data }) => handle(data), { connection, concurrency: 100 });
        return worker.waitUntilReady();
      },
      hasRunning: async () => (await queue.getActiveCount()) > 0,
      async close() {
        await worker?.close();
        await queue.close();
        connection.disconnect();
      },
    };
  },
};

const graphileWorker: Contender = {
  name: 'graphile-worker',
  server: 'PostgreSQL',
  async open(address) {
    const common = { pgPool: openPool(address), logger: new Logger(SILENT) };
    const utils = await makeWorkerUtils(common);
    await utils.migrate();
    let runner: { stop(): Promise<void> } | undefined;
    return {
      add: ({ data }) => utils.addJob(QUEUE, data),
      addMany: (jobs) => utils.addJobs(jobs.map(({ data }) => ({ identifier: QUEUE, payload: data }))),
      async work(handle) {
        runner = await run({
          ...common,
          concurrency: 24,
          noHandleSignals: true,
          taskList: { [QUEUE]: async (data) => handle(data as Payload) },
          preset: { worker: { localQueue: { size: 500 }, completeJobBatchDelay: 0, failJobBatchDelay: 0 } },
        });
      },
      hasRunning: async () =>
        (await common.pgPool.query('select from graphile_worker._private_jobs limit 1')).rowCount === 1,
      async close() {
        await runner?.stop();
        await utils.release();
        await common.pgPool.end();
      },
    };
  },
};

const hasActive = async (db: { executeSql(text: string, values: never[]): Promise<{ rows: unknown[] }> }) =>
  (await db.executeSql(`select 1 from pgboss.job where state = 'active' limit 1`, [])).rows.length > 0;

const pgBoss: Contender = {
  name: 'pg-boss',
  server: 'PostgreSQL',
  async open({ port, database }) {
    const connection = { host: '127.0.0.1', port, database, user: 'postgres', max: CONNECTIONS };
    const boss = new PgBoss({ ...connection, useListenNotify: true });
    await boss.on('error', () => {}).start();
    await boss.createQueue(QUEUE, { notify: true });
    const polling = { pollingIntervalSeconds: 0.5, notifyPollingIntervalSeconds: 0.5 };
    return {
      add: ({ data }) => boss.send(QUEUE, data),
      addMany: (jobs) =>
        boss.insert(
          QUEUE,
          jobs.map(({ data }) => ({ data })),
        ),
      work: (handle) =>
        boss.work<Payload>(QUEUE, { batchSize: 1000, burstWhenBatchFull: true, ...polling }, async (jobs) => {
          for (const { data } of jobs) handle(data);
        }),
      hasRunning: () => hasActive(boss.getDb()),
      close: () => boss.stop({ graceful: false }),
    };
  },
};

interface Variant extends CoordinatorOptions {
  readonly shards?: number;
  readonly checkout?: string;
}

async function openOnRedis({ port }: Address, { shards, checkout, ...options }: Variant = {}): Promise<QueueClient> {
  const { redis } = await importFrom(checkout, 'quorate/engines/redis');
  const client = new Redis(port, '127.0.0.1');
  const subscriber = client.duplicate();
  const shared = redis(client, { subscriber, ...options });
  await shared.prepare();
  return quorateClient(shared, () => Promise.all([client.quit(), subscriber.quit()]), shards);
}

/** It is compared only with Quorate without shards. */
export const SHARDED: Contender = {
  name: 'Quorate, 12 shards',
  server: 'Redis',
  open: (address) => openOnRedis(address, { shards: 12 }),
};

async function openOnPostgres(address: Address, { checkout, ...options }: Variant = {}): Promise<QueueClient> {
  const { postgres } = await importFrom(checkout, 'quorate/engines/postgres');
  const pool = openPool(address);
  const shared = postgres(pool, options);
  await shared.prepare();
  return quorateClient(shared, () => pool.end());
}

async function openOnCluster({ port }: Address, { checkout }: Variant = {}): Promise<QueueClient> {
  const { connect } = await importFrom(checkout, 'quorate');
  const { quorate } = await importFrom(checkout, 'quorate/engines/quorate');
  const client = await connect({ endpoints: `127.0.0.1:${port}` });
  return { ...quorateClient(quorate(client), () => client.close()), put: (key, value) => client.put(key, value) };
}

/** Returns Quorate with its defaults, and after it the baseline if there is one. */
const quorateOn = (
  server: ServerKind,
  open: (address: Address, variant?: Variant) => Promise<QueueClient>,
): Contender[] => [
  { name: 'Quorate', server, open },
  ...baselines((checkout) => ({
    name: BASELINE,
    server,
    checkout,
    open: (address: Address) => open(address, { checkout }),
  })),
];

const store = new AsyncLocalStorage<object>();

/** It is compared only with Quorate without these options. */
export const WITH_CONTEXT: Contender = {
  name: 'Quorate, context and around',
  server: 'PostgreSQL',
  open: (address) =>
    openOnPostgres(address, {
      context: () => ({ tenant: 'acme', requestId: '5d1c7e0a-3b9f-4c62-a8d4-0f6e2b7c9a13' }),
      around: ({ id, context }, next) => store.run({ ...context, id }, next),
    }),
};

/** They are compared only with Quorate's defaults. */
export const WITHOUT_STATS: readonly Contender[] = [
  { name: 'stats: false', server: 'Redis', open: (address) => openOnRedis(address, { stats: false }) },
  { name: 'stats: false', server: 'PostgreSQL', open: (address) => openOnPostgres(address, { stats: false }) },
];

export const CONTENDERS: readonly Contender[] = [
  bullmq,
  { name: 'bee-queue', server: 'Redis', open: ({ port }) => openBeeQueue<Payload>(port) },
  ...quorateOn('Redis', openOnRedis),
  SHARDED,
  graphileWorker,
  pgBoss,
  ...quorateOn('PostgreSQL', openOnPostgres),
  WITH_CONTEXT,
  ...WITHOUT_STATS,
  ...quorateOn('cluster', openOnCluster),
];
