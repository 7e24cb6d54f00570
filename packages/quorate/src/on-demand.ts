/** What is heavy is loaded when it is first called: whoever imports only `retry` waits for no cluster code, and has none in a bundle. */
import type { Client } from '@quorate/cluster/client';
import type { ConnectOptions as Options } from './client/connect-options.ts';
import type { RunningNode, StartNodeSettings } from './node/start-node.ts';
import type { SharingNode, SharingNodeSettings } from './node/start-without-core.ts';

/**
 * A client of a running cluster, on this process's own network and clock. `to`: `host:port` of a member, several of them, or all options; without it, where the variable
 * `QUORATE_ENDPOINTS` says, or else the cluster that `quorate dev` starts on this machine. Resolves when a member answers; rejects with a `CoreError`, when none does
 * within `timeoutMs`, saying why.
 */
export async function connect(
  to?: Options | Options['endpoints'],
  others?: Omit<Options, 'endpoints'>,
): Promise<Client> {
  const loaded = await import('./client/connect.ts');
  return loaded.connect(to, others);
}

/**
 * One node in this process: the core over the real outside world, with its faces; with `core: false`, a process that only shares data with others of its kind. Rejects,
 * naming what is wrong, when a setting cannot be used, a port is taken, or the data belongs to another node or process.
 */
export function startNode(given: SharingNodeSettings): Promise<SharingNode>;
export function startNode(given: StartNodeSettings): Promise<RunningNode>;
export async function startNode(given: StartNodeSettings | SharingNodeSettings): Promise<RunningNode | SharingNode> {
  const loaded = await import('./node/start.ts');
  loaded.pagesFrom(() => import('./node/site-files.ts'));
  return loaded.startNode(given as StartNodeSettings);
}
