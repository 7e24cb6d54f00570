import { setTimeout as pause } from 'node:timers/promises';
import { freePorts } from '../free-ports.ts';
import { RedisServer } from './redis-server.fixture.ts';

/** A Redis Cluster of three servers, each with a third of the hash slots. */
export class RedisCluster {
  readonly nodes: readonly RedisServer[];

  private constructor(nodes: readonly RedisServer[]) {
    this.nodes = nodes;
  }

  static async start(program: string, ...settings: string[]): Promise<RedisCluster> {
    const nodes: RedisServer[] = [];
    const slots = [0, 5461, 10_923, 16_384];
    for (const i of [0, 1, 2]) {
      const busPort = String((await freePorts(1))[0]);
      const node = await RedisServer.start(program, '--cluster-enabled', 'yes', '--cluster-port', busPort, ...settings);
      nodes.push(node);
      if (i > 0) await nodes[0]!.ask('cluster', 'meet', node.host, String(node.port), busPort);
      const own = Array.from({ length: slots[i + 1]! - slots[i]! }, (_, n) => String(slots[i]! + n));
      await node.ask('cluster', 'addslots', ...own);
    }
    const isReady = async (node: RedisServer): Promise<boolean> => {
      const info = await node.ask('cluster', 'info');
      return info.includes('cluster_state:ok') && info.includes('cluster_known_nodes:3');
    };
    for (const node of nodes) while (!(await isReady(node))) await pause(50);
    return new RedisCluster(nodes);
  }

  /** The port of the first server. Clients discover the others. */
  get port(): number {
    return this.nodes[0]!.port;
  }

  async stop(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.stop()));
  }
}
