/** Manages a group of servers that replicate the same data and speak the Redis protocol. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Redis } from 'ioredis';
import { removeDirectory, temporaryDirectory } from '../cleanup.ts';
import { freePorts } from '../core/free-ports.ts';
import { findProgram, Process, pause, residentBytes } from '../core/processes.ts';

/** Returns the command line for a new node. `others` are the nodes already running. */
type Command = (directory: string, port: number, others: readonly Running[]) => Promise<readonly [string, ...string[]]>;

interface Running {
  /** The client port. */
  readonly port: number;
  readonly directory: string;
  readonly process: Process;
}

export class Servers {
  readonly #directory: string = temporaryDirectory('quorate-bench-store-');
  readonly #command: Command;
  readonly #running: Running[] = [];

  private constructor(command: Command) {
    this.#command = command;
  }

  static async start(count: number, command: Command): Promise<Servers> {
    const servers = new Servers(command);
    await servers.grow(count);
    return servers;
  }

  /** The client port of the first node, which receives all requests. */
  get port(): number {
    return this.#running[0]!.port;
  }

  /** Total CPU microseconds of all nodes. Read from schedstat, because clock ticks are too coarse for short runs. */
  get cpuMicros(): number {
    const threads = this.#running.flatMap(({ process: { pid } }) =>
      readdirSync(`/proc/${pid}/task`).map((thread) => `/proc/${pid}/task/${thread}/schedstat`),
    );
    return threads.reduce((sum, path) => sum + Number(readFileSync(path, 'utf8').split(' ')[0]) / 1000, 0);
  }

  /** The resident memory of the first node. */
  get memoryBytes(): number {
    return residentBytes([this.#running[0]!.process.pid!]);
  }

  /** The disk usage of the first node. */
  get diskBytes(): number {
    return Number(execFileSync('du', ['-sB1', this.#running[0]!.directory], { encoding: 'utf8' }).split('\t')[0]);
  }

  /** Adds `count` nodes and waits until each has all keys of the first node. */
  async grow(count: number): Promise<void> {
    const ports = await freePorts(count);
    for (const port of ports) {
      const directory = join(this.#directory, String(port));
      mkdirSync(directory);
      const [program, ...args] = await this.#command(directory, port, this.#running);
      const process = new Process(program, args);
      process.start();
      this.#running.push({ port, directory, process });
    }
    await queryWithRetry(this.port, (client) => client.set('grown', this.#running.length));
    const keys = await queryWithRetry(this.port, (client) => client.dbsize());
    await Promise.all(ports.map((port) => waitForKeys(port, keys)));
  }

  /** Kills and restarts the first node, and waits until it serves all its keys again. */
  async restart(): Promise<void> {
    const { port, process } = this.#running[0]!;
    const keys = await queryWithRetry(port, (client) => client.dbsize());
    await process.end('SIGKILL');
    process.start();
    await waitForKeys(port, keys);
  }

  async stop(): Promise<void> {
    await Promise.all(this.#running.map(({ process }) => process.end('SIGKILL')));
    removeDirectory(this.#directory);
  }
}

/** Starts a Redis primary and `count - 1` replicas. `sync` is the `appendfsync` setting. */
export function startRedis(count: number, sync: 'always' | 'everysec'): Promise<Servers> {
  const program = redisProgram()!;
  return Servers.start(count, async (directory, port, [master]) => [
    ...([program, '--port', String(port), '--bind', '127.0.0.1', '--dir', directory] as const),
    ...['--save', '', '--appendonly', 'yes', '--appendfsync', sync, '--repl-diskless-sync-delay', '0'],
    ...(master === undefined ? [] : ['--replicaof', '127.0.0.1', String(master.port)]),
  ]);
}

export const redisProgram = (): string | undefined => findProgram('redis-server') ?? findProgram('valkey-server');

export function startQuorate(count: number): Promise<Servers> {
  const program = fileURLToPath(new URL('./node.ts', import.meta.url));
  const seeds: string[] = [];
  return Servers.start(count, async (directory, port) => {
    const [dataPort] = await freePorts(1);
    seeds.push(`127.0.0.1:${dataPort}`);
    return [process.execPath, program, directory, String(port), String(dataPort), ...seeds];
  });
}

async function waitForKeys(port: number, keys: number): Promise<void> {
  while ((await queryWithRetry(port, (client) => client.dbsize())) < keys) await pause(20);
}

/** Retries a query until it succeeds. A starting server is unreachable or replies that it is loading. */
async function queryWithRetry<T>(port: number, query: (client: Redis) => Promise<T>): Promise<T> {
  const client = new Redis({ port, retryStrategy: () => 20, maxRetriesPerRequest: null });
  client.on('error', () => {});
  try {
    for (;;) {
      const answer = await query(client).catch(() => undefined);
      if (answer !== undefined) return answer;
      await pause(20);
    }
  } finally {
    client.disconnect();
  }
}
