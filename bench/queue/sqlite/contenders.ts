/**
 * The job queues on SQLite. All use better-sqlite3 in WAL mode, at the same `synchronous` level. That driver compiles
 * when it is installed, so it and the peers are not dependencies, and are loaded from `QUORATE_SQLITE_PEERS`.
 */
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { sqlite } from 'quorate/engines/sqlite';

export type Level = 'full' | 'normal';

export interface Payload {
  readonly number: number;
}

export interface SqliteQueue {
  add(data: Payload): unknown;
  fill(count: number): Promise<void>;
  /** Starts a worker, and returns a function that stops it. The function may be called from the handler. */
  work(handle: (data: Payload) => void): () => Promise<unknown>;
  close(): Promise<unknown>;
}

export interface SqliteContender {
  readonly name: string;
  open(path: string, level: Level): Promise<SqliteQueue>;
}

export const PEERS_FOLDER: string | undefined = process.env['QUORATE_SQLITE_PEERS'];
const QUEUE = 'bench';
const SILENT = { debug() {}, info() {}, warn() {}, error() {} };

const load = (file: string) => import(pathToFileURL(join(resolve(PEERS_FOLDER!), 'node_modules', file)).href);
export const connect = async (path: string) => new (await load('better-sqlite3/lib/index.js')).default(path);
const payloads = (count: number): Payload[] => Array.from({ length: count }, (_, number) => ({ number }));

const plainjob: SqliteContender = {
  name: 'plainjob',
  async open(path, level) {
    const [{ better, defineQueue, defineWorker }, db] = [await load('plainjob/dist/plainjob.js'), await connect(path)];
    const queue = defineQueue({ connection: better(db), logger: SILENT });
    db.pragma(`synchronous = ${level}`);
    return {
      add: (data) => queue.add(QUEUE, data),
      fill: async (count) => void queue.addMany(QUEUE, payloads(count)),
      work(handle) {
        const worker = defineWorker(QUEUE, ({ data }: { data: string }) => handle(JSON.parse(data)), {
          queue,
          logger: SILENT,
        });
        const running = worker.start();
        return () => Promise.all([worker.stop(), running]);
      },
      close: async () => queue.close(),
    };
  },
};

const liteque: SqliteContender = {
  name: 'liteque',
  async open(path, level) {
    const { buildDBClient, Runner, SqliteQueue } = await load('liteque/dist/index.js');
    const orm = buildDBClient(path, { runMigrations: true, walEnabled: true });
    const db = orm.session.client;
    // better-sqlite3 12 refuses its asynchronous transaction, which older versions committed before its first
    // statement.
    orm.transaction = (work: (tx: unknown) => unknown) => work(orm);
    db.pragma(`synchronous = ${level}`);
    const queue = new SqliteQueue(QUEUE, orm, { defaultJobArgs: { numRetries: 0 }, keepFailedJobs: false });
    return {
      add: (data) => queue.enqueue(data),
      // It has no bulk insert, so one job is copied.
      async fill(count) {
        await queue.enqueue({ number: 0 });
        const columns = 'queue, payload, createdAt, availableAt, allocationId, numRunsLeft, maxNumRuns';
        const copy = db.prepare(`insert into tasks (${columns}) select ${columns} from tasks limit 1`);
        db.transaction(() => {
          for (let copies = 1; copies < count; copies++) copy.run();
        })();
      },
      work(handle) {
        const run = async ({ data }: { data: Payload }) => handle(data);
        const runner = new Runner(queue, { run }, { concurrency: 10, pollIntervalMs: 10, timeoutSecs: 600 });
        const running = runner.run();
        return () => Promise.all([runner.stop(), running]);
      },
      close: async () => db.close(),
    };
  },
};

/** Quorate runs with its defaults, so it keeps the completed jobs, as plainjob does. */
export const QUORATE: SqliteContender = {
  name: 'Quorate',
  async open(path, level) {
    const db = await connect(path);
    const shared = sqlite(db, { synchronous: level, busyTimeoutMs: 10_000 });
    await shared.prepare();
    const queue = shared.queue<Payload>(QUEUE, { timeoutMs: 15_000 });
    return {
      add: (data) => queue.add(data),
      async fill(count) {
        for (let left = count; left > 0; left -= 1000)
          await queue.addMany(payloads(Math.min(left, 1000)).map((data) => ({ data })));
      },
      work(handle) {
        const worker = queue.work(async ({ data }) => handle(data));
        return () => worker.stop();
      },
      close: () => shared.close().then(() => db.close()),
    };
  },
};

export const CONTENDERS: readonly SqliteContender[] = [plainjob, liteque, QUORATE];
