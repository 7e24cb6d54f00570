/** Starts the shared data component of a cluster node. */

import { resolve } from 'node:path';
import { formatAddress, parseAddress } from '@quorate/cluster/client';
import type { Core } from '@quorate/cluster/core';
import { type CoreNode, CRDT_DIRECTORY } from '@quorate/cluster/node';
import { DataClient, DataNode, StoreDisk } from '@quorate/cluster/store';
import type { LiveData } from '@quorate/dashboard/cluster-api';
import { sleepUnlessAborted } from '@quorate/env/async';
import type { NodeEnv } from '@quorate/env/node';
import type { NodeSettings } from '../config/node-settings.ts';
import { SettingsError } from '../config/settings-error.ts';
import { tlsOptionsOf } from '../config/tls-settings.ts';
import { realDirectory } from '../data-dir/real-directory.ts';
import { givenKeys, openKeys } from './data-keys.ts';

/** Timeout for the dashboard's queries to other processes. */
const ASK_MS = 1200;
const POLL_MS = 20;
const NOT_ARRIVED =
  "this member's disk is new, and the data of the others has not arrived: check that the cluster has a leader, and that the data port is open for TCP and UDP";

interface Member {
  readonly reachable: string;
  readonly core: Core;
  readonly peers: CoreNode['crdtPeers'];
}

export interface NodeSharing extends LiveData {
  readonly node: DataNode;
  close(): Promise<void>;
}

/**
 * Resolves with undefined if the node has no `dataPort`. `plainEnv` is the environment without TLS, and `reachable` is
 * the host that the node advertises.
 */
export async function startSharing(
  plainEnv: NodeEnv,
  settings: NodeSettings,
  { reachable, core, peers }: Member,
): Promise<NodeSharing | undefined> {
  const { host, dataPort: port, redisPort, dataSeeds, clusterToken: cluster } = settings;
  const { replaceMs, acceptLossAfterMs, handoffTimeoutMs } = settings;
  const timeouts = { replaceMs, acceptLossAfterMs, handoffTimeoutMs };
  if (port === undefined) {
    if (redisPort !== undefined)
      throw new SettingsError('redisPort needs dataPort, because Redis keys are stored as shared data');
    return undefined;
  }
  const isSecure = tlsOptionsOf(settings) !== undefined;
  const keys = await openKeys(givenKeys(settings), plainEnv.log);
  if (isSecure && keys === undefined)
    throw new SettingsError(
      'dataPort needs a key on a node with TLS, the same on all nodes: set dataKeyFile (--data-key-file); quorate data-key generates a key, and quorate certs puts one next to the certificates',
    );
  const env = keys === undefined ? plainEnv : plainEnv.secured(keys);
  let disk: StoreDisk | undefined;
  try {
    disk = await StoreDisk.open(env, {
      cluster,
      directories: [resolve(realDirectory(settings.dataDir), CRDT_DIRECTORY)],
    });
    const advertise = { host: reachable, port };
    // A process that is among its seeds does not wait for them. A member with a closed data port must still start.
    const own = port === 0 ? [] : [formatAddress(advertise)];
    const seeds = dataSeeds.length > 0 ? dataSeeds : [...own, ...(await peers.addresses())];
    const addresses = { listen: { host, port }, advertise, seeds };
    const node = await DataNode.start(env, { cluster, ...addresses, disk, seal: keys, core, ...timeouts });
    peers.announce(node.address, (others) => node.seek(others));
    const stopping = new AbortController();
    if (disk.isNew && dataSeeds.length === 0) void holdReads(env, node, peers, stopping.signal);
    const askOther: LiveData['askOther'] = async (address) => {
      using client = await DataClient.connect(env, parseAddress(address), ASK_MS);
      const [figures, siblings] = await Promise.all([client.ask({ ask: 'figures' }), client.ask({ ask: 'siblings' })]);
      return { figures, siblings };
    };
    const close = (): Promise<void> => {
      stopping.abort();
      return node.stop().finally(() => keys?.[Symbol.dispose]());
    };
    return { node, askOther, close };
  } catch (error) {
    await disk?.close();
    keys?.[Symbol.dispose]();
    throw error;
  }
}

/** A new disk may replace a lost one, and would report every key as missing until another member has sent its data. */
async function holdReads(env: NodeEnv, node: DataNode, peers: Member['peers'], signal: AbortSignal): Promise<void> {
  const isWaiting = (): boolean => peers.hasAny && !node.hasHeard && !signal.aborted;
  if (!isWaiting()) return;
  using _held = node.expectData(NOT_ARRIVED);
  while (isWaiting()) await sleepUnlessAborted(env, POLL_MS, signal);
}
