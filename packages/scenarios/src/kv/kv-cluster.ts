/** Runs real nodes with the transactional key-value store on simulated machines. */
import { type Client, connect } from '@quorate/cluster/client';
import { type CoreNode, startCoreNode } from '@quorate/cluster/node';
import type { RangesConfig } from '@quorate/cluster/ranges';
import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import type { SimNode, World } from '@quorate/sim/world';
import { addressOf, nodeNames } from '../core/core-cluster.ts';
import { SimulatedEngines } from './simulated-engine.ts';

/** More voters would only slow the core down. Further nodes join as learners, and hold ranges all the same. */
const CORE_VOTERS_MAX = 5;
/** What the simulated time daemon adds to the clock's true error. */
const CLOCK_BOUND_MARGIN_MS = 1;

export interface KvClusterOptions {
  readonly nodes: number;
  readonly timestamps: 'oracle' | 'commit-wait';
  readonly ranges: RangesConfig;
  readonly hasEngine?: boolean;
  readonly segmentBytes?: number;
  /** Called when a node has stopped itself. */
  readonly onFatal: (name: string, reason: Error) => void;
}

export class KvCluster {
  readonly names: readonly string[];
  readonly running: Map<string, CoreNode> = new Map();
  /** Called when a node has started. */
  onStarted: ((name: string, node: CoreNode) => void) | undefined;
  readonly #options: KvClusterOptions;
  readonly engines: SimulatedEngines = new SimulatedEngines();

  constructor(world: World, options: KvClusterOptions) {
    this.#options = options;
    this.names = nodeNames(options.nodes);
    for (const name of this.names) {
      const machine = world.node(name);
      machine.onEnd(() => this.running.delete(name));
      machine.start((env) => this.#main(env, machine));
    }
  }

  /** Whether every node is running, and every replica could vote. Only then may one node lose data. */
  get isHealthy(): boolean {
    return this.names.every((name) => {
      const node = this.running.get(name);
      if (node === undefined || node.status.raft.damaged || node.status.raft.commitIndex === 0) return false;
      const replicas = node.ranges.replicas();
      return replicas.length > 0 && replicas.every(({ isCatchingUp }) => !isCatchingUp);
    });
  }

  /** The nodes that lead a range or the directory, once for each. */
  get leaders(): readonly string[] {
    return [...this.running].flatMap(([name, node]) =>
      node.ranges.replicas().flatMap(({ isLeader }) => (isLeader ? [name] : [])),
    );
  }

  /** Connects a client that starts with the node of this index. It tries until a node responds. */
  async connect(env: Env, first: number): Promise<Client> {
    const endpoints = this.names.map((_, i) => addressOf(this.names[(first + i) % this.names.length]!));
    for (;;) {
      const client = await connect({ env, endpoints, timeoutMs: 3000 }).catch(() => undefined);
      if (client !== undefined) return client;
    }
  }

  async #main(env: Env, machine: SimNode): Promise<CoreNode> {
    const { name, incarnation } = machine;
    const { ranges, timestamps, hasEngine, segmentBytes, onFatal } = this.#options;
    const founders = this.names.slice(0, CORE_VOTERS_MAX);
    const clockBound = (): ReturnType<NonNullable<RangesConfig['clockBound']>> => {
      const asOf = env.clock.monotonic();
      const boundMs = Math.abs(machine.clock.errorMs) + CLOCK_BOUND_MARGIN_MS;
      return { asOf, boundMs, driftPpm: 0, voidAfter: Instant.add(asOf, 1000) };
    };
    const node = await startCoreNode(env, {
      name,
      dataDirectory: '/data',
      listen: { host: name, port: Number(addressOf(name).split(':')[1]) },
      ...(founders.includes(name)
        ? { initialCluster: Object.fromEntries(founders.map((each) => [each, addressOf(each)])) }
        : { join: founders.map(addressOf), joinAs: 'learner' }),
      storage: { segmentBytes: segmentBytes ?? 1_048_576, zeroAheadBytes: 4096 },
      ranges: {
        ...ranges,
        clockBound: timestamps === 'commit-wait' ? clockBound : undefined,
        openEngine: hasEngine === true ? (directory) => this.engines.open(env, name, directory) : undefined,
      },
    });
    if (machine.incarnation !== incarnation || !machine.isRunning) return node;
    this.running.set(name, node);
    this.onStarted?.(name, node);
    void node.fatal.then((reason) => {
      onFatal(name, reason);
      machine.exit(reason.message);
    });
    return node;
  }
}
