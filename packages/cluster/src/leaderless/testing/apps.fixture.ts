/** Simulated processes `a`, `b`, `c`, … that share data. */
import { World } from '@quorate/sim/world';
import { DataNode, type DataNodeConfig } from '../data-node.ts';
import type { StoreDiskOptions } from '../disk/opening.ts';
import { StoreDisk } from '../disk/store-disk.ts';

const PORT = 7500;

interface SimAppsOptions extends Partial<DataNodeConfig>, Partial<Pick<StoreDiskOptions, 'logBytes'>> {
  readonly onDisk?: boolean;
  /** Returns the names of a starting process's seeds. Default: all processes so far. */
  readonly seedsOf?: () => readonly string[];
}

export class SimApps {
  readonly world: World;
  readonly names: string[];
  readonly running: Map<string, DataNode> = new Map();
  /** The disks of the processes that have one. */
  readonly disks: Map<string, StoreDisk> = new Map();
  readonly #options: SimAppsOptions;

  constructor(names: string, seed: bigint = 1n, options: SimAppsOptions = {}) {
    this.world = new World({ seed, trace: { last: 100 } });
    this.names = [...names];
    this.#options = options;
    for (const name of this.names) this.#start(name);
  }

  /** Adds a process with all earlier ones as seeds. Resolves when it has started. */
  async add(name: string): Promise<void> {
    this.names.push(name);
    this.#start(name);
    await this.world.run({ until: () => this.running.has(name), forMs: 20_000 });
  }

  #start(name: string): void {
    const { onDisk, logBytes, seedsOf = () => this.names, ...config } = this.#options;
    this.world.node(name).start(async (env) => {
      const disk =
        onDisk === true
          ? await StoreDisk.open(env, { cluster: 'test', directories: ['/data/1'], logBytes })
          : undefined;
      if (disk !== undefined) this.disks.set(name, disk);
      const listen = { host: name, port: PORT };
      const seeds = seedsOf().map((each) => `${each}:${PORT}`);
      const node = await DataNode.start(env, { cluster: 'test', listen, advertise: listen, seeds, disk, ...config });
      this.running.set(name, node);
      return node;
    });
  }

  node(name: string): DataNode {
    return this.running.get(name)!;
  }

  /** Runs code in the named process until it finishes. */
  within<T>(name: string, code: (node: DataNode) => Promise<T>): Promise<T> {
    return this.world.settle(this.world.node(name).call(() => code(this.node(name))));
  }

  /** Starts code in the named process, which continues while the world runs. */
  begin(name: string, code: (node: DataNode) => Promise<unknown>): void {
    void this.world.node(name).call(() => code(this.node(name)));
  }

  async untilAllMet(): Promise<void> {
    const hasMet = (name: string): boolean => this.running.get(name)?.members.length === this.names.length;
    await this.world.run({ until: () => this.names.every(hasMet), forMs: 10_000 });
    await this.world.run({ forMs: 100 });
  }
}
