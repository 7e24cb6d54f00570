/** Builds a frame by inspecting all processes at the same instant. */
import type { DataNode, InspectionRequest, PartitionAssignment, SeenMember } from '@quorate/cluster/store';
import type { SimNode } from '@quorate/sim/world';
import type { PartitionOwners } from '../../parts/partitions.tsx';
import { type Frame, KEY, type SeenProcess } from './frame.ts';

export function frameOf(
  atMs: number,
  machines: readonly SimNode[],
  running: ReadonlyMap<string, DataNode>,
  island: ReadonlySet<string>,
): Frame {
  const processes = machines.map((machine): SeenProcess => {
    const { name } = machine;
    const node = machine.isRunning ? running.get(name) : undefined;
    const members = node?.ask({ ask: 'members' }) ?? [];
    const named = (state: SeenMember['state']): string[] =>
      members.flatMap((each) => (each.state === state ? [hostOf(each.address)] : []));
    return {
      name,
      state: node === undefined ? 'down' : machine.isPaused ? 'paused' : 'running',
      isCutOff: island.has(name),
      suspects: named('suspect'),
      declaredDead: named('dead'),
      cart: node && valueOf(node, { ask: 'key', store: 'carts', key: KEY }),
      colour: node && valueOf(node, { ask: 'key', store: 'colours', key: KEY }),
    };
  });
  return { atMs, processes, parts: partsOf([...running.values()]) };
}

const hostOf = (address: string): string => address.slice(0, address.indexOf(':'));

function valueOf(node: DataNode, question: InspectionRequest & { readonly ask: 'key' }): readonly string[] | undefined {
  try {
    return node.ask(question).value as readonly string[];
  } catch (error) {
    // The process does not store this key.
    if (error instanceof TypeError) return undefined;
    throw error;
  }
}

/** Returns the owners of each partition, according to the highest epoch that any process knows. */
function partsOf(nodes: readonly DataNode[]): readonly PartitionOwners[] {
  const latest: PartitionAssignment[] = [];
  for (const node of nodes)
    for (const part of node.ring.partitions)
      if (part.epoch > (latest[part.partition]?.epoch ?? 0)) latest[part.partition] = part;
  return latest.map(({ owners, next }) => ({ owners: owners.map(hostOf), next: next.map(hostOf) }));
}
