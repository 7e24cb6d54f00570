/** Processes of `programs/deployment/application.mjs` on one backend, and the ledger that they write. */
import { execFile, fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { createConnection } from 'mysql2/promise';
import { expect, onTestFinished, vi } from 'vitest';
import { ProcessCluster } from '../chaos/process-cluster.ts';
import { mysqlOrSkipped } from '../servers/installed.fixture.ts';
import { MysqlServer } from '../servers/mysql-server.fixture.ts';
import { PostgresServer, postgresPrograms } from '../servers/postgres-server.fixture.ts';
import { RedisServer, redisPrograms } from '../servers/redis-server.fixture.ts';

export const CHECKOUT: string = join(import.meta.dirname, '../..');
/** The calls that a process makes on every backend. */
const KINDS = ['job', 'event', 'run', 'signal', 'trigger', 'saga', 'actor'] as const;
const PATIENCE = { timeout: 90_000, interval: 250 };

export interface Entry {
  readonly process: string;
  readonly kind: (typeof KINDS)[number] | 'message' | 'tick' | 'count' | 'quota';
  readonly id: string;
  readonly fact: 'acknowledged' | 'rejected' | 'unknown' | 'effect';
}

function newDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-deployment-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true, maxRetries: 5 }));
  return directory;
}

async function addressOf(starting: Promise<{ host: string; port: number; stop(): Promise<unknown> }>): Promise<string> {
  const server = await starting;
  onTestFinished(async () => void (await server.stop()));
  return `${server.host}:${server.port}`;
}

export interface TestBackend {
  readonly name: string;
  readonly isInstalled: boolean;
  /** Starts it for the current test, and returns its URL. */
  start(): Promise<string>;
}

const [postgres, redis] = [postgresPrograms(), redisPrograms().at(-1)];

/** Also registers a skipped test for MariaDB or MySQL if it is missing. */
export const sqlBackends = (): readonly TestBackend[] => [
  {
    name: 'PostgreSQL',
    isInstalled: postgres !== undefined,
    start: async () => `postgres://postgres@${await addressOf(PostgresServer.start(postgres!))}/postgres`,
  },
  ...mysqlOrSkipped().map((programs) => ({
    name: programs.name,
    isInstalled: true,
    async start() {
      const url = `mysql://root@${await addressOf(MysqlServer.start(programs))}`;
      const connection = await createConnection(url);
      await connection.query('create database app').finally(() => connection.end());
      return `${url}/app`;
    },
  })),
  { name: 'SQLite', isInstalled: true, start: async () => `sqlite:${newDirectory()}/app.db` },
];

export const OTHER_BACKENDS: readonly TestBackend[] = [
  {
    name: 'Redis',
    isInstalled: redis !== undefined,
    start: async () => `redis://${await addressOf(RedisServer.start(redis!))}`,
  },
  {
    name: 'a Quorate cluster',
    isInstalled: true,
    async start() {
      const cluster = await ProcessCluster.start(1);
      onTestFinished(() => cluster[Symbol.asyncDispose]());
      return `quorate://${cluster.endpoints}`;
    },
  },
];

export interface Instance {
  /** Stops producing. The process goes on handling work. */
  quiet(): Promise<void>;
  /** Shuts down gracefully. */
  close(): Promise<void>;
}

export class Deployment {
  readonly #url: string;
  readonly #ledger = join(newDirectory(), 'ledger');

  constructor(url: string) {
    this.#url = url;
    writeFileSync(this.#ledger, '');
  }

  /** Resolves when the process has called `prepare()`. If it ends instead, rejects with its output. */
  async start(name: string, checkout: string, execArgv: string[] = []): Promise<Instance> {
    const program = join(import.meta.dirname, 'programs/deployment/application.mjs');
    const child = fork(program, [checkout, this.#url, this.#ledger, name], { execArgv, silent: true });
    onTestFinished(() => void child.kill('SIGKILL'));
    let output = '';
    child.stderr!.on('data', (text) => {
      output += text;
    });
    const ended = once(child, 'close').then(() => Promise.reject(new Error(`${name} has ended: ${output}`)));
    const answered = async (): Promise<void> => void (await Promise.race([once(child, 'message'), ended]));
    await answered();
    const ask = (command: string): Promise<void> => {
      child.send(command);
      return answered();
    };
    return { quiet: () => ask('quiet'), close: () => ask('close').then(() => child.disconnect()) };
  }

  /** The totals of the statistics, as the Quorate in `checkout` reads them. */
  async statistics(checkout: string): Promise<unknown> {
    const program = join(import.meta.dirname, 'programs/deployment/statistics.mjs');
    return JSON.parse((await promisify(execFile)(process.execPath, [program, checkout, this.#url])).stdout);
  }

  /** The entries that have all the given fields. */
  entries(filter: Partial<Entry> = {}): Entry[] {
    // The last line may be incomplete.
    const lines = readFileSync(this.#ledger, 'utf8').split('\n').slice(0, -1);
    const fields = Object.entries(filter);
    return lines
      .map((line) => JSON.parse(line))
      .filter((entry) => fields.every(([key, value]) => entry[key] === value));
  }

  /** Waits until the process has had further calls of every kind acknowledged, and has handled further jobs. */
  async untilBusy(process: string): Promise<void> {
    const filters: Partial<Entry>[] = KINDS.map((kind) => ({ process, kind, fact: 'acknowledged' }));
    filters.push({ process, kind: 'job', fact: 'effect' });
    const counts = (): number[] => filters.map((filter) => this.entries(filter).length);
    const before = counts();
    await vi.waitUntil(() => counts().every((count, at) => count >= before[at]! + 8), PATIENCE);
  }

  /** The effects of each call, by its kind and id. */
  effects(): Map<string, Entry[]> {
    return Map.groupBy(this.entries({ fact: 'effect' }), callOf);
  }

  /** Waits until every acknowledged call has taken effect. */
  async untilDone(): Promise<void> {
    const open = (): string[] => {
      const effects = this.effects();
      return this.entries({ fact: 'acknowledged' })
        .map(callOf)
        .filter((call) => !effects.has(call));
    };
    await expect.poll(open, PATIENCE).toEqual([]);
  }
}

const callOf = ({ kind, id }: Entry): string => `${kind} ${id}`;
