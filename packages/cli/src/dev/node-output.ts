import { closeSync, openSync, writeSync } from 'node:fs';
import { isColoured } from '../commands/support/terminal.ts';
import type { DevNode } from './layout.ts';

/** ANSI colour codes for the node names. */
const COLOURS = [36, 33, 35, 32, 34, 31];

/** Sends the output of the nodes of `quorate dev` to one log file per node, or to the terminal with `--verbose`. */
export class NodeOutput implements Disposable {
  readonly #prefixes = new Map<string, string>();
  /** Descriptors of the open log files. A node without one logs to the terminal. */
  readonly #files = new Map<string, number>();

  constructor(nodes: readonly Pick<DevNode, 'name' | 'logFile'>[], verbose: boolean) {
    const width = Math.max(...nodes.map(({ name }) => name.length));
    for (const [at, { name, logFile }] of nodes.entries()) {
      const label = `${name.padEnd(width)} |`;
      const coloured = `\u001b[${COLOURS[at % COLOURS.length]}m${label}\u001b[0m`;
      this.#prefixes.set(name, isColoured(process.stdout) ? coloured : label);
      if (!verbose) this.#files.set(name, openSync(logFile, 'a', 0o600));
    }
  }

  /** Records one line of a node's output. */
  log(node: string, text: string): void {
    if (!this.#append(node, text)) process.stdout.write(`${this.#prefixes.get(node)} ${text}\n`);
  }

  /** Prints what happened to a node, after its last lines unless the terminal has already shown them. */
  report(node: string, text: string, lastLines: readonly string[]): void {
    const line = `quorate dev: ${node} ${text}`;
    const context = this.#append(node, line) ? lastLines.map((each) => `${this.#prefixes.get(node)} ${each}\n`) : [];
    process.stderr.write(`${context.join('')}${line}\n`);
  }

  [Symbol.dispose](): void {
    for (const file of this.#files.values()) closeSync(file);
    this.#files.clear();
  }

  /** Returns false if the node has no log file, or if the write fails, as it does on a full disk. */
  #append(node: string, text: string): boolean {
    const file = this.#files.get(node);
    if (file === undefined) return false;
    try {
      writeSync(file, `${text}\n`);
      return true;
    } catch {
      return false;
    }
  }
}
