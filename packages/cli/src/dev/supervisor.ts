/** Runs one process per node, restarts those that exit, and stops them all on request. */
import { type ProcessOptions, type SupervisedNode, SupervisedProcess } from './supervised-process.ts';

interface SupervisorOptions extends ProcessOptions {
  readonly nodes: readonly SupervisedNode[];
  /** Called once, when every node has reported that it is ready. */
  readonly ready: () => void;
}

export interface ProcessInfo {
  readonly name: string;
  readonly pid: number | undefined;
  readonly example: string | undefined;
}

export class Supervisor {
  readonly #options: SupervisorOptions;
  readonly #all: readonly SupervisedProcess[];
  #announced = false;

  constructor(options: SupervisorOptions) {
    this.#options = options;
    this.#all = options.nodes.map((node) => new SupervisedProcess(node, options, () => this.#ready()));
  }

  /** The current process of each node, and the command that it has suggested. */
  get processes(): readonly ProcessInfo[] {
    return this.#all.map(({ pid, example }, at) => ({ name: this.#options.nodes[at]!.name, pid, example }));
  }

  start(): void {
    for (const supervised of this.#all) supervised.start();
  }

  /** Stops all nodes gracefully, killing any that take over ten seconds. Resolves when all have exited. */
  async stop(): Promise<void> {
    await Promise.all(this.#all.map((supervised) => supervised.stop()));
  }

  /** Kills all nodes immediately. */
  kill(): void {
    for (const supervised of this.#all) supervised.kill();
  }

  #ready(): void {
    if (this.#announced || !this.#all.every(({ wasReady }) => wasReady)) return;
    this.#announced = true;
    this.#options.ready();
  }
}
