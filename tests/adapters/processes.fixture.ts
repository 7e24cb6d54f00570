/** Starts real processes of one application that share data. */
import { type ChildProcess, fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { freePorts } from '../free-ports.ts';

interface Answer {
  readonly id: number;
  readonly result?: unknown;
  readonly error?: string;
}

export class AppProcess {
  readonly #child: ChildProcess;
  readonly #waiting: Map<number, (answer: Answer) => void> = new Map();
  readonly ready: Promise<void>;
  #calls = 0;

  constructor(program: string, args: readonly string[]) {
    const path = fileURLToPath(new URL(`./${program}`, import.meta.url));
    this.#child = fork(path, args, { execArgv: [], stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
    this.ready = new Promise((resolve, reject) => {
      this.#waiting.set(0, () => resolve());
      this.#child.once('exit', (status) => reject(new Error(`${program} ended with ${status}`)));
    });
    this.#child.on('message', (answer: Answer) => {
      this.#waiting.get(answer.id)?.(answer);
      this.#waiting.delete(answer.id);
    });
  }

  /** Runs the named action in the process and returns its result. */
  async call<T>(name: string, ...args: unknown[]): Promise<T> {
    const id = ++this.#calls;
    const answer = await new Promise<Answer>((resolve) => {
      this.#waiting.set(id, resolve);
      this.#child.send({ id, name, args });
    });
    if (answer.error !== undefined) throw new Error(answer.error);
    return answer.result as T;
  }

  async kill(): Promise<void> {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return;
    const ended = new Promise((resolve) => this.#child.once('exit', resolve));
    this.#child.kill('SIGKILL');
    await ended;
  }
}

export class AppProcesses implements AsyncDisposable {
  readonly all: readonly [AppProcess, AppProcess, AppProcess];

  private constructor(all: readonly AppProcess[]) {
    this.all = all as [AppProcess, AppProcess, AppProcess];
  }

  /** Starts three processes and waits until they have discovered each other. */
  static async start(program: string, ...args: readonly string[]): Promise<AppProcesses> {
    const ports = await freePorts(3);
    const seeds = ports.map((port) => `127.0.0.1:${port}`);
    const processes = new AppProcesses(ports.map((port) => new AppProcess(program, [String(port), ...seeds, ...args])));
    await Promise.all(processes.all.map(({ ready }) => ready));
    return processes;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.all.map((each) => each.kill()));
  }
}
