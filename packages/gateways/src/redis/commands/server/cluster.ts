/** Node discovery for cluster clients. Any node serves any key. */

import { type GatewayNode, SLOTS, slotOf, type Topology } from '../../cluster/topology.ts';
import { toBinary } from '../../data/keyspace.ts';
import { ErrorReply, OK, type Reply } from '../../resp/reply.ts';
import type { Commands } from '../command.ts';

export const cluster: Commands = {
  CLUSTER: {
    arity: -2,
    run: ([subcommand, ...args], { gateway }) =>
      runSubcommand(toBinary(subcommand!).toUpperCase(), args, gateway.topology!),
  },
  READONLY: { arity: 1, run: () => OK },
  READWRITE: { arity: 1, run: () => OK },
  ASKING: { arity: 1, run: () => OK },
};

async function runSubcommand(subcommand: string, [key]: readonly Uint8Array[], topology: Topology): Promise<Reply> {
  const all = await topology.list();
  switch (subcommand) {
    case 'MYID':
      return topology.id;
    case 'KEYSLOT':
      if (key === undefined) throw new ErrorReply("ERR wrong number of arguments for 'cluster|keyslot' command");
      return slotOf(key);
    case 'SLOTS':
      return all.map(({ first, last, host, port, id }) => [first, last, [host, port, id, []]]);
    case 'SHARDS':
      return all.map(
        (node) =>
          new Map<string, Reply>([
            ['slots', [node.first, node.last]],
            ['nodes', [shardNode(node)]],
          ]),
      );
    case 'NODES':
      return all.map((node) => `${nodeLine(node, topology.id)}\n`).join('');
    case 'INFO':
      return Object.entries(infoOf(all.length))
        .map(([name, value]) => `${name}:${value}\r\n`)
        .join('');
    default:
      throw new ErrorReply('ERR unknown subcommand: CLUSTER supports INFO, KEYSLOT, MYID, NODES, SHARDS and SLOTS');
  }
}

const infoOf = (nodes: number) => ({
  cluster_state: 'ok',
  cluster_slots_assigned: SLOTS,
  cluster_slots_ok: SLOTS,
  cluster_slots_pfail: 0,
  cluster_slots_fail: 0,
  cluster_known_nodes: nodes,
  cluster_size: nodes,
  cluster_current_epoch: 1,
  cluster_my_epoch: 1,
});

const shardNode = ({ id, host, port }: GatewayNode): ReadonlyMap<string, Reply> =>
  new Map<string, Reply>([
    ['id', id],
    ['port', port],
    ['ip', host],
    ['endpoint', host],
    ['role', 'master'],
    ['replication-offset', 0],
    ['health', 'online'],
  ]);

const nodeLine = ({ id, host, port, first, last }: GatewayNode, self: string): string =>
  `${id} ${host}:${port}@${port} ${id === self ? 'myself,' : ''}master - 0 0 1 connected ${first}-${last}`;
