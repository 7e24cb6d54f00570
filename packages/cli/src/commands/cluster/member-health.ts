import type { Client, MemberStatus, NodeHealth } from '@quorate/cluster/client';
import { type ClientFlags, withClient } from '../support/with-client.ts';
import { byName } from './members.ts';

export interface MemberHealth {
  readonly member: MemberStatus;
  /** Undefined if the member did not respond. */
  readonly health: NodeHealth | undefined;
}

/** Asks every member of the cluster for its health, each on a connection of its own. */
export async function healthOfMembers(
  client: Client,
  flags: ClientFlags,
  signal: AbortSignal,
): Promise<readonly MemberHealth[]> {
  const members = byName(await client.cluster.members({ signal }));
  const all = await Promise.all(
    members.map(async (member) => {
      let health: NodeHealth | undefined;
      await withClient({ ...flags, endpoints: member.peerAddress, serializable: true }, async ({ cluster }) => {
        health = await cluster.health({ signal }).catch(() => undefined);
        return 0;
      });
      // The client may have failed over to another member.
      return { member, health: health?.memberId === member.id ? health : undefined };
    }),
  );
  signal.throwIfAborted();
  return all;
}
