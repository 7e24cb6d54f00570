/**
 * A three-node consistent core that joins the store cluster but owns no partitions. Its nodes are killed, paused and
 * partitioned, possibly all at once. Their disks are never damaged.
 */
import { startCoreNode } from '@quorate/cluster/node';
import { DataNode } from '@quorate/cluster/store';
import type { SeededStream } from '@quorate/sim/random';
import type { World } from '@quorate/sim/world';

const NAMES: readonly string[] = ['c1', 'c2', 'c3'];
const CORE_PORT = 7410;
/**
 * Raft settings. Heartbeats are infrequent because they dominate the cost of the simulation. Snapshots are frequent so
 * that every run has some.
 */
const RAFT = { electionTimeoutMs: 1000, heartbeatIntervalMs: 250, snapshotEntries: 20 } as const;
const FAULTS = ['kill', 'crash', 'pause', 'partition'] as const;
const FAULT_DURATION_MS = { least: 100, most: 20_000 } as const;

export class CompanionCore {
  readonly names: readonly string[] = NAMES;
  readonly #world: World;
  readonly #random: SeededStream;
  readonly #dataPort: number;

  constructor(world: World, dataPort: number) {
    this.#world = world;
    this.#random = world.stream('core');
    this.#dataPort = dataPort;
  }

  /** Starts or resumes all core nodes. */
  heal(): void {
    for (const name of NAMES) {
      const node = this.#world.node(name);
      if (node.isRunning) node.resume();
      else this.#start(name);
    }
  }

  /**
   * May inject one of the `allowed` faults into a core node. Returns the fault's name, such as `core-kill`, or
   * undefined if none was injected. `others` lists the machines outside the core.
   */
  inject(allowed: readonly string[], others: readonly string[]): string | undefined {
    const [world, random] = [this.#world, this.#random];
    const name = random.pick(NAMES);
    const fault = random.pick(FAULTS);
    const node = world.node(name);
    if (!allowed.includes(fault) || !node.isRunning || random.chance(0.7)) return undefined;
    const forMs = random.between(FAULT_DURATION_MS.least, FAULT_DURATION_MS.most);
    if (fault === 'pause') node.pause(forMs);
    else if (fault === 'partition') {
      const cut = world.net.partition([name], [...others, ...NAMES.filter((other) => other !== name)]);
      world.at(world.nowMs + forMs, 'the cut ends', () => cut[Symbol.dispose]());
    } else {
      node[fault]();
      world.at(world.nowMs + forMs, 'starts again', () => void (node.isRunning || this.#start(name)));
    }
    return `core-${fault}`;
  }

  #start(name: string): void {
    const initialCluster = Object.fromEntries(NAMES.map((each) => [each, `${each}:${CORE_PORT}`]));
    const seeds = NAMES.map((each) => `${each}:${this.#dataPort}`);
    this.#world.node(name).start(async (env) => {
      const storage = { segmentBytes: 1 << 16, zeroAheadBytes: 4096 };
      const where = { dataDirectory: '/data', listen: { host: name, port: CORE_PORT } };
      const { core } = await startCoreNode(env, { name, ...where, initialCluster, raft: RAFT, storage });
      const listen = { host: name, port: this.#dataPort };
      return DataNode.start(env, { cluster: 'simulated', listen, advertise: listen, seeds, core });
    });
  }
}
