/** A transactional outbox or job queue. All contenders use the same server and the same transactions. */
import { type LogFunctionFactory, Logger, run, runMigrations } from 'graphile-worker';
import pg from 'pg';
import { PgBoss } from 'pg-boss';
import { postgres } from 'quorate/engines/postgres';

export interface Contender {
  /** Enqueues one message in the application's transaction. */
  send(tx: pg.PoolClient, number: number): Promise<unknown>;
  /** Starts calling `deliver` for each message. Resolves with a function that stops delivery. */
  relay(deliver: () => void): Promise<() => Promise<unknown>>;
  close(): Promise<unknown>;
}

const KEYS = 100;
const CONNECTIONS = 12;
/** Opens the contender's pool. The senders use a separate one. */
const openPool = (): pg.Pool => new pg.Pool({ max: CONNECTIONS });
const SILENT: LogFunctionFactory = () => () => {};
/** The batching settings that graphile-worker's performance guide uses. Batching is off by default. */
const GRAPHILE_BATCHING = { localQueue: { size: 500 }, completeJobBatchDelay: 0, failJobBatchDelay: 0 };

export const CONTENDERS: readonly { readonly name: string; open(): Promise<Contender> }[] = [
  {
    name: 'pg-boss',
    async open() {
      const boss = new PgBoss({ max: CONNECTIONS });
      boss.on('error', () => {});
      await boss.start();
      await boss.createQueue('bench');
      return {
        send: (tx, number) =>
          boss.send('bench', { number }, { db: { executeSql: (text, values) => tx.query(text, values) } }),
        async relay(deliver) {
          const options = { batchSize: 500, pollingIntervalSeconds: 0.5 };
          const id = await boss.work('bench', options, async (jobs) => jobs.forEach(deliver));
          return () => boss.offWork('bench', { id });
        },
        close: () => boss.stop({ graceful: false }),
      };
    },
  },
  {
    name: 'graphile-worker',
    async open() {
      const pgPool = openPool();
      await runMigrations({ pgPool, logger: new Logger(SILENT) });
      return {
        send: (tx, number) =>
          tx.query(`select graphile_worker.add_job('bench', $1::json)`, [JSON.stringify({ number })]),
        async relay(deliver) {
          const taskList = { bench: async () => deliver() };
          const logger = new Logger(SILENT);
          const preset = { worker: GRAPHILE_BATCHING };
          const runner = await run({ pgPool, concurrency: 24, noHandleSignals: true, taskList, logger, preset });
          return () => runner.stop();
        },
        close: () => pgPool.end(),
      };
    },
  },
  {
    name: 'Quorate',
    async open() {
      const pool = openPool();
      const shared = postgres(pool);
      await shared.prepare();
      const outbox = shared.outbox('bench');
      return {
        send: (tx, number) => outbox.send(tx, { key: `${number % KEYS}`, body: { number } }),
        async relay(deliver) {
          const controller = new AbortController();
          const relaying = outbox.relay(deliver, { signal: controller.signal });
          return () => {
            controller.abort();
            return relaying;
          };
        },
        close: () => pool.end(),
      };
    },
  },
];
