import type { Env } from '@quorate/env';
import type { MemberRecord } from '../../protocol/requests.ts';
import type { LogOwner } from '../../storage/index.ts';
import type { CoreNodeConfig } from '../config.ts';
import { clusterIdOf, founderIdOf } from './founder-ids.ts';
import { MembersFile } from './members-file.ts';

type Founders = Readonly<Record<string, string>>;

/**
 * Checks whether the data directory belongs to this node although `initialCluster` yields another cluster id. That
 * happens when an operator updates `initialCluster` as members change. Returns `undefined` if it does not; `founders`
 * is set if the original founding members can be reconstructed.
 */
export async function recognize(
  env: Pick<Env, 'disk' | 'log'>,
  config: CoreNodeConfig,
  owner: LogOwner,
  origin: string | undefined,
): Promise<{ readonly founders: Founders | undefined } | undefined> {
  const members = await new MembersFile(env, config.dataDirectory).read();
  // The file is written only once a configuration is on disk, so an abandoned first start has none.
  if (!members.some(({ id, name }) => id === owner.nodeId && name === config.name)) return undefined;
  const founders = foundersAmong(members, owner.clusterId);
  if (clusterIdOf(founders, config.clusterToken ?? 'quorate', origin) === owner.clusterId) return { founders };
  // If the founding members are unchanged, the cluster token must differ, so this is another cluster.
  return isSame(founders, config.initialCluster ?? {}) ? undefined : { founders: undefined };
}

function foundersAmong(members: readonly MemberRecord[], clusterId: number): Founders {
  const founders = members.filter(({ id, name }) => id === founderIdOf(clusterId, name));
  return Object.fromEntries(founders.map(({ name, peerAddress }) => [name, peerAddress]));
}

function isSame(a: Founders, b: Founders): boolean {
  const names = Object.keys(a);
  return names.length === Object.keys(b).length && names.every((name) => a[name] === b[name]);
}
