/** `connect` and `startNode` load their code on first use, so that importing `retry` does not load the cluster. */
import type { Client } from '@quorate/cluster/client';
import type { ConnectOptions as Options } from '../client/connect-options.ts';
import type { RunningNode, StartNodeSettings } from '../node/start-node.ts';
import type { SharingNode, SharingNodeSettings } from '../node/start-without-core.ts';

/**
 * Connects to a running cluster, and resolves when a member has answered.
 *
 * @param to The `host:port` of one or more members, or an options object. Defaults to the environment variable
 *   `QUORATE_ENDPOINTS`, and then to the local cluster that `quorate dev` starts.
 * @param others Further options, if `to` holds only addresses.
 * @throws `CoreError` if no member answers within `timeoutMs`.
 * @example
 * ```ts
 * const client = await connect('127.0.0.1:7410');
 * await client.put('greeting', 'hello');
 * await client.close();
 * ```
 */
export async function connect(
  to?: Options | Options['endpoints'],
  others?: Omit<Options, 'endpoints'>,
): Promise<Client> {
  const loaded = await import('../client/connect.ts');
  return loaded.connect(to, others);
}

/**
 * Starts a node that only replicates eventually consistent data with its peers, without a Raft cluster.
 *
 * Rejects if a setting is invalid, a port is in use, or the data directory belongs to another node or process.
 */
export function startNode(given: SharingNodeSettings): Promise<SharingNode>;
/**
 * Starts a member of a Raft cluster in this process, with the protocol gateways that the settings enable.
 *
 * Rejects if a setting is invalid, a port is in use, or the data directory belongs to another node or process.
 *
 * @example
 * ```ts
 * const node = await startNode({ name: 'a', dataDir: 'data', port: 7410, initialCluster: { a: '127.0.0.1:7410' } });
 * const client = await node.client();
 * ```
 */
export function startNode(given: StartNodeSettings): Promise<RunningNode>;
export async function startNode(given: StartNodeSettings | SharingNodeSettings): Promise<RunningNode | SharingNode> {
  const loaded = await import('../node/start.ts');
  loaded.pagesFrom(() => import('../node/pages.ts'));
  return loaded.startNode(given as StartNodeSettings);
}
