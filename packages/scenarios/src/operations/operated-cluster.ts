/** Members that run all three stores on simulated machines, put together as `quorate serve` does it. */
import { CoreError } from '@quorate/cluster/client';
import {
  type CoreNode,
  CRDT_DIRECTORY,
  NodeConfigError,
  recoverDataDirectory,
  restoreBackup,
  startCoreNode,
} from '@quorate/cluster/node';
import type { RangesConfig } from '@quorate/cluster/ranges';
import { DataNode, StoreDisk } from '@quorate/cluster/store';
import type { Env } from '@quorate/env';
import type { SimNode, World } from '@quorate/sim/world';
import { addressOf } from '../core/core-cluster.ts';
import { SimulatedEngines } from '../kv/simulated-engine.ts';

const DATA = '/data';
const [PORT, DATA_PORT] = [7410, 7414];
const TOKEN = 'quorate';
/** Heartbeats dominate the cost of a run, so they are rare. As in production, the ranges are slower than the core. */
const CORE_RAFT = { electionTimeoutMs: 400, heartbeatIntervalMs: 130, snapshotEntries: 100 };
const RANGE_RAFT = { electionTimeoutMs: 800, heartbeatIntervalMs: 260 };
const CRDT_TIMES = { replaceMs: 4000, handoffTimeoutMs: 2000 };

export interface Running {
  readonly node: CoreNode;
  readonly data: DataNode | undefined;
}

interface Member {
  readonly how: { readonly initialCluster: Readonly<Record<string, string>> } | { readonly join: readonly string[] };
  /** Whether it may start with an empty disk. Any other member has to be removed and added again. */
  readonly isFounder: boolean;
}

export interface OperatedClusterOptions {
  readonly hasEngine: boolean;
  readonly ranges: RangesConfig;
  readonly onStarted: (env: Env, running: Running) => void;
  readonly onFatal: (name: string, reason: Error) => void;
}

export class OperatedCluster {
  readonly running: Map<string, Running> = new Map();
  /** The members that the operator has taken out of service. */
  readonly inMaintenance: Set<string> = new Set();
  /** The members on which `quorate restore` or `quorate recover` is running. */
  readonly inCommand: Set<string> = new Set();
  /**
   * Whether the operator has left the manual. Members may then refuse to start. They also start without CRDT stores,
   * which merge by design and cost the most to simulate.
   */
  isCareless = false;
  readonly #members = new Map<string, Member>();
  readonly #world: World;
  readonly #options: OperatedClusterOptions;
  readonly #engines = new SimulatedEngines();

  constructor(world: World, founders: readonly string[], options: OperatedClusterOptions) {
    this.#world = world;
    this.#options = options;
    for (const name of founders) this.#add(name, { how: { initialCluster: addressesOf(founders) }, isFounder: true });
    for (const name of founders) this.start(name);
  }

  get names(): readonly string[] {
    return [...this.#members.keys()];
  }

  get endpoints(): readonly string[] {
    return this.names.map(addressOf);
  }

  machine(name: string): SimNode {
    return this.#world.node(name);
  }

  isFounder(name: string): boolean {
    return this.#members.get(name)!.isFounder;
  }

  /** What `/ready` would answer. */
  isReady(name: string): boolean {
    return this.running.get(name)?.node.health().isReady === true;
  }

  /** Starts a member, unless it is running. */
  start(name: string): void {
    const [machine, member] = [this.machine(name), this.#members.get(name)];
    if (member !== undefined && !machine.isRunning) machine.start((env) => this.#main(env, machine));
  }

  /** Starts a new member with `join`. */
  join(name: string): void {
    const join = this.names.filter((other) => other !== name).map(addressOf);
    this.#add(name, { how: { join }, isFounder: false });
    this.start(name);
  }

  /** Switches a machine off, and erases its disk. */
  discardDisk(name: string): void {
    this.machine(name).kill();
    this.machine(name).wipeDisk();
  }

  forget(name: string): void {
    this.#members.delete(name);
  }

  /** Runs `quorate restore` on the empty disk of a member, and then starts it. `attempt` is as in that command. */
  restore(name: string, backup: readonly Uint8Array[], attempt: string): void {
    const initialCluster = addressesOf(this.names);
    async function* chunks(): AsyncGenerator<Uint8Array, void> {
      for (const chunk of backup) yield chunk.slice();
    }
    this.#startAfter(name, initialCluster, (env) =>
      restoreBackup(env, { name, dataDirectory: DATA, initialCluster, origin: attempt }, chunks()),
    );
  }

  /** Runs `quorate recover` on a stopped member, and then starts it. */
  recover(name: string): void {
    const initialCluster = addressesOf([name]);
    this.#startAfter(name, initialCluster, async (env) => {
      const openEngine = (directory: string) => this.#engines.open(env, name, directory);
      await recoverDataDirectory(env, { name, dataDirectory: DATA, initialCluster, openEngine });
    });
  }

  #startAfter(name: string, initialCluster: Record<string, string>, command: (env: Env) => Promise<unknown>): void {
    const machine = this.machine(name);
    this.inCommand.add(name);
    machine.start(async (env) => {
      try {
        await command(env);
        this.#members.set(name, { how: { initialCluster }, isFounder: false });
      } catch (error) {
        // An empty directory has nothing to recover.
        if (!(this.isCareless && error instanceof NodeConfigError)) throw error;
      }
      this.inCommand.delete(name);
      return this.#main(env, machine);
    });
  }

  #add(name: string, member: Member): void {
    if (this.machine(name).incarnation === 0) this.machine(name).onEnd(() => this.running.delete(name));
    this.#members.set(name, member);
  }

  async #main(env: Env, machine: SimNode): Promise<AsyncDisposable | undefined> {
    try {
      return await this.#serve(env, machine.name);
    } catch (error) {
      // A member that has joined cannot return with an empty disk.
      if (!(this.isCareless && error instanceof CoreError && error.code === 'member-exists')) throw error;
      return undefined;
    }
  }

  async #serve(env: Env, name: string): Promise<AsyncDisposable> {
    const { how } = this.#members.get(name)!;
    const hasCrdt = !this.isCareless;
    const { ranges, hasEngine, onStarted, onFatal } = this.#options;
    let data: DataNode | undefined;
    const node = await startCoreNode(env, {
      ...{ name, dataDirectory: DATA, listen: { host: name, port: PORT }, ...how },
      raft: CORE_RAFT,
      storage: { segmentBytes: 65_536, zeroAheadBytes: 4096 },
      ranges: {
        ...ranges,
        raft: { ...RANGE_RAFT, ...ranges.raft },
        openEngine: hasEngine ? (directory) => this.#engines.open(env, name, directory) : undefined,
      },
      ...(hasCrdt && { crdt: () => data }),
    });
    void node.fatal.then((reason) => onFatal(name, reason));
    if (hasCrdt) data = await this.#startCrdtStores(env, name, node);
    const running = { node, data };
    this.running.set(name, running);
    onStarted(env, running);
    return {
      [Symbol.asyncDispose]: async () => {
        this.running.delete(name);
        await running.data?.stop();
        await node.stop();
      },
    };
  }

  async #startCrdtStores(env: Env, name: string, node: CoreNode): Promise<DataNode> {
    const disk = await StoreDisk.open(env, {
      cluster: TOKEN,
      directories: [`${DATA}/${CRDT_DIRECTORY}`],
      logBytes: 65_536,
    });
    const listen = { host: name, port: DATA_PORT };
    const seeds = this.names.map((each) => `${each}:${DATA_PORT}`);
    return DataNode.start(env, {
      cluster: TOKEN,
      listen,
      advertise: listen,
      seeds,
      disk,
      core: node.core,
      ...CRDT_TIMES,
    });
  }
}

function addressesOf(names: readonly string[]): Record<string, string> {
  return Object.fromEntries(names.map((name) => [name, addressOf(name)]));
}
