/**
 * Counts the messages and disk syncs of bank transfers in a simulated cluster without faults. The ranges and the load
 * grow with the number of nodes, so a constant cost per transfer means that the store scales. Computing takes no
 * simulated time, so the rate shows only the network's and the disks' latency.
 */
import type { Client } from '@quorate/cluster/client';
import { Kv } from '@quorate/cluster/kv';
import { World } from '@quorate/sim/world';
import { KvCluster } from './kv-cluster.ts';
import { sleep } from './kv-workload.ts';

const RANGES_PER_NODE = 2;
const CALLERS_PER_NODE = 32;
const ACCOUNTS_PER_RANGE = 100_000;
const WARM_UP_MS = 100;
const MEASURED_MS = 300;

/** Options of {@link measureKvCost}. */
export interface KvCostOptions {
  /** Determines the whole run. */
  readonly seed: string;
  /** The size of the cluster. */
  readonly nodes: number;
  /** Where timestamps come from. */
  readonly timestamps: 'oracle' | 'commit-wait';
}

/** What a transfer between two random accounts costs. */
export interface KvCost {
  /** The size of the cluster. */
  readonly nodes: number;
  /** The number of ranges. */
  readonly ranges: number;
  /** Transfers per simulated second. */
  readonly perSecond: number;
  /** Network frames between nodes, per transfer: requests, replies, and batches of Raft messages. */
  readonly frames: number;
  /** Raft messages per transfer. */
  readonly raftMessages: number;
  /** Disk syncs per transfer. */
  readonly syncs: number;
  /** The requests that the oracle receives per simulated second. */
  readonly oracleRequestsPerSecond: number;
}

/** Simulates a cluster under load, and returns the cost of a transfer. */
export async function measureKvCost({ seed, nodes, timestamps }: KvCostOptions): Promise<KvCost> {
  const totals = { transfers: 0, syncs: 0 };
  const world = new World({
    seed,
    trace: 'off',
    onObservation: (observation) => {
      if (observation.kind === 'disk' && observation.operation === 'sync') totals.syncs += 1;
    },
  });
  const onFatal = (_: string, reason: Error): never => {
    throw reason;
  };
  const cluster = new KvCluster(world, { nodes, timestamps, ranges: {}, segmentBytes: 64 * 1024 * 1024, onFatal });
  const ranges = RANGES_PER_NODE * nodes;
  const random = world.stream('transfers');
  const operator = world.node('operator');
  operator.start(() => {});
  await world.run({ until: () => cluster.running.size === nodes, forMs: 120_000 });
  await world.settle(
    operator.call(async (env) => {
      await using client = await cluster.connect(env, 0);
      await Promise.all(
        Array.from({ length: ranges - 1 }, (_, i) => client.ranges.split([(i + 1) * ACCOUNTS_PER_RANGE])),
      );
      while (!(await isAtRest(client))) await sleep(env, 500);
    }),
    600_000,
  );

  // Each node's own process is the client, as with an embedded node or KV Connect.
  for (const [name, node] of cluster.running) {
    void world.node(name).call(async (env) => {
      const kv = new Kv(node.ranges.store(undefined), env);
      const transfer = async (): Promise<void> => {
        for (;;) {
          const keys = [0, 1].map(() => [random.below(ranges * ACCOUNTS_PER_RANGE)]);
          await kv.transaction(async (tx) => {
            const [from, to] = await Promise.all(keys.map((key) => tx.get<number>(key)));
            tx.set(from!.key, (from!.value ?? 0) - 1);
            tx.set(to!.key, (to!.value ?? 0) + 1);
          });
          totals.transfers += 1;
        }
      };
      await Promise.all(Array.from({ length: CALLERS_PER_NODE }, transfer));
    });
  }
  const count = (): readonly number[] => {
    const all = [...cluster.running.values()].map((node) => node.ranges.counters());
    const sum = (field: 'frames' | 'messages' | 'requestsSent' | 'oracleRequests'): number =>
      all.reduce((total, counters) => total + (counters?.[field] ?? 0), 0);
    return [
      totals.transfers,
      sum('frames') + 2 * sum('requestsSent'),
      sum('messages'),
      totals.syncs,
      sum('oracleRequests'),
    ];
  };
  await world.run({ forMs: WARM_UP_MS });
  const before = count();
  await world.run({ forMs: MEASURED_MS });
  const [transfers = 0, frames = 0, messages = 0, syncs = 0, oracle = 0] = count().map(
    (after, i) => after - before[i]!,
  );
  return {
    nodes,
    ranges,
    perSecond: (transfers * 1000) / MEASURED_MS,
    frames: frames / transfers,
    raftMessages: messages / transfers,
    syncs: syncs / transfers,
    oracleRequestsPerSecond: (oracle * 1000) / MEASURED_MS,
  };
}

async function isAtRest(client: Client): Promise<boolean> {
  const { ranges, nodes } = await client.ranges.status();
  return (
    nodes.every(({ replicas }) => replicas > 0) &&
    ranges.every(({ activity, leader }) => activity === 'idle' && leader !== undefined)
  );
}
