/** Manages the store processes of one simulated world: starting, killing, adding and removing them. */
import { CoreError } from '@quorate/cluster/client';
import { DataNode, StoreDisk } from '@quorate/cluster/store';
import type { Env } from '@quorate/env';
import { type SimNode, World } from '@quorate/sim/world';
import { CompanionCore } from './companion-core.ts';
import { Disks } from './disks.ts';
import type { StoreFault } from './faults.ts';

const PORT = 7600;
/** The size limit of a store's log. It is small, so that the log is compacted in every run. */
const LOG_BYTES = 4096;

export interface ProcessesOptions {
  readonly seed: string;
  /** Whether the processes have a data directory. Default: derived from the seed. */
  readonly onDisk: boolean | undefined;
  readonly haveSlowDisks: boolean;
  readonly haveCore: boolean;
  readonly compareMs: number;
  readonly replaceMs: number;
  /** Called inside each process once it has started. */
  readonly main: (name: string, node: DataNode, env: Env) => void;
}

export class Processes {
  readonly world: World;
  readonly disks: Disks;
  readonly onDisk: boolean;
  readonly core: CompanionCore | undefined;
  /** The processes that should be running. */
  readonly names: Set<string> = new Set();
  /** The processes that are running. */
  readonly running: Map<string, DataNode> = new Map();
  readonly #options: ProcessesOptions;
  #named = 0;

  constructor(options: ProcessesOptions) {
    this.#options = options;
    this.world = new World({ seed: options.seed });
    this.disks = new Disks(this.world.stream('disks'), options.haveSlowDisks);
    this.onDisk = options.onDisk ?? this.world.stream('kind').chance(0.5);
    this.core = options.haveCore ? new CompanionCore(this.world, PORT) : undefined;
  }

  static addressOf(name: string): string {
    return `${name}:${PORT}`;
  }

  /** True if all processes are running and each has exactly the expected member list. */
  get haveDiscoveredAll(): boolean {
    const all = this.#addresses.sort().join();
    return (
      this.running.size === this.names.size && [...this.running.values()].every((each) => each.members.join() === all)
    );
  }

  get #addresses(): string[] {
    return [...this.names, ...(this.core?.names ?? [])].map(Processes.addressOf);
  }

  /** Adds a process without starting it, and returns its name. */
  add(): string {
    this.#named += 1;
    const name = `n${this.#named}`;
    this.disks.add(this.world.node(name));
    this.names.add(name);
    return name;
  }

  others(except: string): string[] {
    return [...this.names].filter((name) => name !== except);
  }

  start(name: string): void {
    const { compareMs, replaceMs, main } = this.#options;
    const node = this.world.node(name);
    // A process cannot start on a full disk.
    this.disks.restoreCapacity(node);
    const seeds = this.#addresses;
    node.start(async (env) => {
      const listen = { host: name, port: PORT };
      const where = { cluster: 'simulated', directories: ['/data'], logBytes: LOG_BYTES };
      const disk = this.onDisk ? await StoreDisk.open(env, where) : undefined;
      const addresses = { listen, advertise: listen, seeds };
      const data = await DataNode.start(env, { cluster: 'simulated', ...addresses, compareMs, replaceMs, disk });
      this.running.set(name, data);
      main(name, data, env);
      return data;
    });
  }

  end(name: string, fault: StoreFault): SimNode {
    const node = this.world.node(name);
    this.running.delete(name);
    this.disks.end(node, fault);
    return node;
  }

  /** Stops a process gracefully and permanently. With `drain`, it first hands its partitions over. */
  async remove(name: string, how: 'leave' | 'drain'): Promise<void> {
    const [node, data] = [this.world.node(name), this.running.get(name)];
    this.names.delete(name);
    if (how === 'drain') await node.call(() => data && drained(data));
    this.running.delete(name);
    await node.stop();
  }

  /** Partitions two processes from each other. Both can still reach the rest. */
  cutBetween(name: string, other: string, forMs: number): void {
    this.#cut(name, [other], forMs);
  }

  cutOff(name: string, forMs: number): void {
    // Sometimes leave the core reachable, so that the isolated process can propose a conflicting placement.
    const core = this.core?.names.filter(() => this.world.stream('cuts').chance(0.7)) ?? [];
    this.#cut(name, [...this.others(name), ...core], forMs);
  }

  #cut(name: string, from: string[], forMs: number): void {
    const cut = this.world.net.partition([name], from);
    this.world.at(this.world.nowMs + forMs, 'the cut ends', () => cut[Symbol.dispose]());
  }

  /** Heals all faults and starts or resumes every process. */
  heal(): void {
    this.world.net.heal();
    this.core?.heal();
    for (const name of this.names) {
      const node = this.world.node(name);
      this.disks.restoreCapacity(node);
      if (node.isRunning) node.resume();
      else this.start(name);
    }
  }
}

/** Drains a node, retrying while it is partitioned and has no peer to hand over to. */
async function drained(node: DataNode): Promise<void> {
  try {
    await node.drain();
  } catch (error) {
    if (!(error instanceof CoreError) || error.code !== 'unavailable') throw error;
    await drained(node);
  }
}
