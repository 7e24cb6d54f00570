/** Nodes that hold the same data and speak Redis's protocol. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Redis } from 'ioredis';
import { freePorts } from '../core/free-ports.ts';
import { findProgram, Process, pause, residentBytes } from '../core/processes.ts';
import { removeDirectory, temporaryDirectory } from '../leftovers.ts';

/** How to start the node that has this directory, beside those that are there. */
type Command = (directory: string, port: number, others: readonly Running[]) => Promise<readonly [string, ...string[]]>;

interface Running {
  /** For clients. */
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

  /** Of the first one, which takes what the clients write. */
  get port(): number {
    return this.#running[0]!.port;
  }

  /** Processor time of all of them so far, to the nanosecond: a short look has only some ticks of the system's clock. */
  get cpuMicros(): number {
    const threads = this.#running.flatMap(({ process: { pid } }) =>
      readdirSync(`/proc/${pid}/task`).map((thread) => `/proc/${pid}/task/${thread}/schedstat`),
    );
    return threads.reduce((sum, path) => sum + Number(readFileSync(path, 'utf8').split(' ')[0]) / 1000, 0);
  }

  /** Of the first one. */
  get memoryBytes(): number {
    return residentBytes([this.#running[0]!.process.pid!]);
  }

  /** That the first one has on its disk. */
  get diskBytes(): number {
    return Number(execFileSync('du', ['-sB1', this.#running[0]!.directory], { encoding: 'utf8' }).split('\t')[0]);
  }

  /** Resolves once all have what the first one has. */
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
    await ask(this.port, (client) => client.set('grown', this.#running.length));
    const keys = await ask(this.port, (client) => client.dbsize());
    await Promise.all(ports.map((port) => untilThere(port, keys)));
  }

  /** The first one dies, and is started again. Resolves once it answers with all that it had. */
  async restart(): Promise<void> {
    const { port, process } = this.#running[0]!;
    const keys = await ask(port, (client) => client.dbsize());
    await process.end('SIGKILL');
    process.start();
    await untilThere(port, keys);
  }

  async stop(): Promise<void> {
    await Promise.all(this.#running.map(({ process }) => process.end('SIGKILL')));
    removeDirectory(this.#directory);
  }
}

/** The first is the master. `sync`: Redis's `appendfsync`. */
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
  const program = fileURLToPath(new URL('./node.js', import.meta.url));
  const seeds: string[] = [];
  return Servers.start(count, async (directory, port) => {
    const [dataPort] = await freePorts(1);
    seeds.push(`127.0.0.1:${dataPort}`);
    return [process.execPath, program, directory, String(port), String(dataPort), ...seeds];
  });
}

async function untilThere(port: number, keys: number): Promise<void> {
  while ((await ask(port, (client) => client.dbsize())) < keys) await pause(20);
}

/** As often as it takes until it is answered: a server that begins cannot be reached, or says that it is loading. */
async function ask<T>(port: number, question: (client: Redis) => Promise<T>): Promise<T> {
  const client = new Redis({ port, retryStrategy: () => 20, maxRetriesPerRequest: null });
  client.on('error', () => {});
  try {
    for (;;) {
      const answer = await question(client).catch(() => undefined);
      if (answer !== undefined) return answer;
      await pause(20);
    }
  } finally {
    client.disconnect();
  }
}
