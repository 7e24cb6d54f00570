import type { Client, MemberStatus } from '@quorate/cluster/client';
import { type ClusterStatus, ClusterView } from './cluster-view.ts';
import { MemberConnections } from './members.ts';
import { StatusCache } from './status-cache.ts';

/**
 * Returns a function that reads the status of all members from outside the cluster. It keeps the last list of members,
 * so it also works while there is no leader.
 */
export function clusterReader(client: Client): (waitMs?: number) => Promise<ClusterStatus> {
  const nowMs = (): number => performance.now();
  const connections = new MemberConnections((address) => client.to(address));
  void client.closed.then(() => connections[Symbol.asyncDispose]());
  const lists = new StatusCache<'members', readonly MemberStatus[]>(nowMs);
  const known = { members: [] as readonly MemberStatus[] };
  const view = new ClusterView(
    known,
    (member) => connections.status(member),
    nowMs,
    (member) => connections.health(member),
  );
  return async (waitMs) => {
    await lists.refresh(['members'], () => client.cluster.members());
    known.members = lists.said('members') ?? (await client.cluster.members());
    return view.read(waitMs);
  };
}
