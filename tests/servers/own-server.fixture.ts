import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, delimiter, join } from 'node:path';
import { freePorts } from '../free-ports.ts';

export const foldersOnPath = (): string[] => (process.env['PATH'] ?? '').split(delimiter);

/** Returns the path of the program `name`, or undefined if it is not installed. */
export function program(name: string, folders: readonly string[] = foldersOnPath()): string | undefined {
  return folders.map((folder) => join(folder, name)).find((path) => existsSync(path));
}

/** A real server that a test runs in its own process and temporary directory, on a free port of 127.0.0.1. */
export class OwnServer {
  readonly host = '127.0.0.1';
  readonly port: number;
  protected readonly directory: string;
  #process: ChildProcess | undefined;

  protected constructor({ directory, port }: { readonly directory: string; readonly port: number }) {
    this.directory = directory;
    this.port = port;
  }

  /** Creates the server's directory, and picks a free port unless `port` is given. */
  protected static async place(
    program: string,
    port?: number,
  ): Promise<{ readonly directory: string; readonly port: number }> {
    const directory = await mkdtemp(join(tmpdir(), `quorate-${basename(program)}-`));
    return { directory, port: port ?? (await freePorts(1))[0]! };
  }

  protected launch(program: string, flags: readonly string[], options: SpawnOptions): ChildProcess {
    this.#process = spawn(program, flags, { ...options, cwd: this.directory });
    return this.#process;
  }

  /** Starts the server, and resolves when its output says that it accepts connections. */
  protected async spawn(program: string, flags: readonly string[], options: SpawnOptions = {}): Promise<void> {
    const child = this.launch(program, flags, { ...options, stdio: ['ignore', 'pipe', 'pipe'] });
    let printed = '';
    await new Promise<void>((resolve, reject) => {
      const hear = (chunk: Buffer): void => {
        printed = (printed + String(chunk)).slice(-4000);
        if (/ready (?:to accept|for) (?:read-only )?connections/i.test(printed)) resolve();
      };
      child.stdout!.on('data', hear);
      child.stderr!.on('data', hear);
      child.once('error', reject);
      child.once('exit', (code) => reject(new Error(`${program} ended with ${code}: ${printed}`)));
    });
  }

  /** Sends a signal, SIGKILL by default, and waits for the process to exit. */
  async kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    const child = this.#process;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const gone = new Promise((resolve) => child.once('exit', resolve));
    child.kill(signal);
    await gone;
  }

  async stop(): Promise<void> {
    await this.kill();
    await rm(this.directory, { recursive: true, force: true });
  }
}
