import { NodeId } from '@quorate/patterns/consensus/raft';
import { idOf } from '../../protocol/id-of.ts';

/** Derives the cluster id from the founding members, the cluster token and, for a restored cluster, its backup. */
export function clusterIdOf(founders: Readonly<Record<string, string>>, token: string, origin?: string): number {
  const members = Object.entries(founders).sort(([a], [b]) => (a < b ? -1 : 1));
  const restored = origin === undefined ? [] : ['restored', origin];
  return idOf('cluster', token, ...members.flat(), ...restored);
}

/** Derives the node id of a founding member from the cluster id and its name. */
export function founderIdOf(clusterId: number, name: string): NodeId {
  return NodeId.of(idOf('founder', String(clusterId), name));
}
