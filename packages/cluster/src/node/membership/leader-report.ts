import type { Configuration } from '@quorate/patterns/consensus/raft';
import type { Client } from '../../client/client.ts';
import type { CoreStatus } from '../../protocol/statuses.ts';

export interface LeaderReport {
  /** The committed configuration, which every later leader also has. */
  readonly configuration: Configuration;
  readonly progress: CoreStatus['raft']['progress'];
}

/**
 * Fetches the cluster's membership from its leader.
 *
 * The result is trusted only if the server still leads after a linearizable read, and has committed its log up to that
 * configuration. Otherwise this resolves with `undefined`; retry with a new client, which finds the current leader.
 * Rejects with `CoreError`.
 */
export async function leaderReport(client: Client): Promise<LeaderReport | undefined> {
  const before = await client.cluster.status();
  if (before.raft.role !== 'leader') return undefined;
  await client.range('\u0000', { countOnly: true });
  const after = await client.cluster.status();
  const same =
    after.memberId === before.memberId && after.raft.role === 'leader' && after.raft.term === before.raft.term;
  if (!same || after.raft.commitIndex < before.raft.lastIndex) return undefined;
  return { configuration: before.raft.configuration, progress: after.raft.progress };
}
