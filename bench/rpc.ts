/** Calls the functions of a child process, one at a time. */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { killOnExit } from './cleanup.ts';

type Functions = Record<string, (...parameters: never[]) => unknown>;

/** A process whose program calls {@link serve}. */
export class Remote<Served extends Functions> {
  readonly #child: ChildProcess;

  /** @param flags Further options for Node.js and V8. */
  constructor(program: URL, flags: readonly string[] = []) {
    this.#child = killOnExit(fork(program, { execArgv: [...process.execArgv, '--expose-gc', ...flags] }));
    this.#child.once('exit', (code) => {
      if (code !== 0) throw new Error(`a contender's process exited with code ${code}`);
    });
  }

  async ask<Name extends keyof Served>(
    name: Name,
    ...parameters: Parameters<Served[Name]>
  ): Promise<Awaited<ReturnType<Served[Name]>>> {
    this.#child.send([name, ...parameters]);
    return (await once(this.#child, 'message'))[0].result;
  }

  async stop(): Promise<void> {
    this.#child.disconnect();
    await once(this.#child, 'exit');
  }
}

/** Answers the parent's calls, and exits when it disconnects. */
export function serve(functions: Functions): void {
  process.on('message', async ([name, ...parameters]: [string, ...never[]]) => {
    process.send!({ result: await functions[name]!(...parameters) });
  });
  process.on('disconnect', () => process.exit());
}
