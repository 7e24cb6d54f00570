import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { killOnExit } from '../cleanup.ts';
import type { Command, Report } from './worker-process.ts';

/** The worker processes. All measurements share them, so that they are warm. */
export class Workers {
  readonly #children: readonly ChildProcess[];

  constructor(count: number) {
    const program = new URL('./worker-process.ts', import.meta.url);
    this.#children = Array.from({ length: count }, () =>
      killOnExit(fork(program, { execArgv: [...process.execArgv, '--expose-gc'] })).once('exit', (code) => {
        if (code !== 0) throw new Error(`a worker process exited with code ${code}`);
      }),
    );
  }

  /** Sends a command to all processes. Returns their total of handled jobs, and their largest heap. */
  async send(command: Command): Promise<Report> {
    const reports = await Promise.all(
      this.#children.map(async (child) => {
        child.send(command);
        return (await once(child, 'message'))[0] as Report;
      }),
    );
    return {
      handled: reports.reduce((sum, { handled }) => sum + handled, 0),
      heapBytes: Math.max(...reports.map(({ heapBytes }) => heapBytes)),
    };
  }

  async stop(): Promise<void> {
    for (const child of this.#children) child.disconnect();
    await Promise.all(this.#children.map((child) => once(child, 'exit')));
  }
}
