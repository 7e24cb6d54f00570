/** Five production nodes on simulated machines, with Ann's and Bob's accounts in different ranges. */
import { type Client, connect } from '@quorate/cluster/client';
import { type CoreNode, startCoreNode } from '@quorate/cluster/node';
import type { ReplicaSummary } from '@quorate/cluster/ranges';
import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import type { World } from '@quorate/sim/world';
import { type Account, OPENING_BALANCE } from './transfer-experiment.ts';

const NAMES = ['n1', 'n2', 'n3', 'n4', 'n5'];
const PORT = 7400;
const CLOSED_PORT = 1;
const POLL_MS = 100;

export const keyOf = (account: Account): readonly string[] => ['accounts', account];

const addressOf = (name: string): string => `${name}:${PORT}`;

export function sleep({ clock, timers }: Env, ms: number): Promise<void> {
  return new Promise((resolve) => timers.at(Instant.add(clock.monotonic(), ms), resolve));
}

/** Who does what. Each role has a node of its own, so that a kill removes exactly one. */
export interface Roles {
  readonly coordinator: string;
  readonly leaders: Readonly<Record<Account, string>>;
  readonly ranges: Readonly<Record<Account, number>>;
}

export class BankCluster {
  readonly #world: World;
  readonly #running = new Map<string, CoreNode>();

  constructor(world: World) {
    this.#world = world;
    const initialCluster = Object.fromEntries(NAMES.map((name) => [name, addressOf(name)]));
    for (const name of NAMES) {
      const machine = world.node(name);
      machine.onEnd(() => this.#running.delete(name));
      machine.start(async (env) => {
        const node = await startCoreNode(env, {
          ...{ name, dataDirectory: '/data', listen: { host: name, port: PORT }, initialCluster },
          storage: { segmentBytes: 1_048_576, zeroAheadBytes: 4096 },
        });
        this.#running.set(name, node);
        return node;
      });
    }
  }

  get isReady(): boolean {
    return NAMES.every((name) => (this.#running.get(name)?.status.raft.commitIndex ?? 0) > 0);
  }

  /** Creates the accounts, and waits until the directory and the two ranges have different leaders. */
  async openAccounts(env: Env): Promise<Roles> {
    await using client = await connect({ env, endpoints: NAMES.map(addressOf) });
    await client.ranges.split(keyOf('bob'));
    for (const account of ['ann', 'bob'] as const) await client.kv().set(keyOf(account), OPENING_BALANCE);
    for (; ; await sleep(env, POLL_MS)) {
      const { ranges, directoryLeader } = await client.ranges.status();
      const [ann, bob] = ranges;
      const isSettled = ranges.every(({ activity, lagging }) => activity === 'idle' && lagging.length === 0);
      const leaders = new Set([directoryLeader, ann?.leader, bob?.leader]);
      if (!isSettled || ann?.leader === undefined || bob?.leader === undefined || leaders.size < 3) continue;
      return {
        coordinator: NAMES.find((name) => !leaders.has(name))!,
        leaders: { ann: ann.leader, bob: bob.leader },
        ranges: { ann: ann.id, bob: bob.id },
      };
    }
  }

  /** Connects a client that uses only this node for as long as it runs. The node coordinates its transactions. */
  async connectThrough(env: Env, name: string): Promise<Client> {
    const machine = this.#world.node(name);
    const client = await connect({
      env,
      endpoints: NAMES.map(addressOf),
      dial: (to, handler) =>
        env.net.connect(to.host === name || !machine.isRunning ? to : { ...to, port: CLOSED_PORT }, handler),
    });
    // Keep the search for a node out of the measured run.
    await client.kv().get(keyOf('ann'));
    return client;
  }

  /** The leader's replica of a range, or undefined during an election. */
  leaderOf(range: number): (ReplicaSummary & { readonly node: string }) | undefined {
    for (const [node, { ranges }] of this.#running) {
      const replica = ranges.replicas().find((each) => each.range === range && each.isLeader);
      if (replica !== undefined) return { ...replica, node };
    }
    return undefined;
  }
}
