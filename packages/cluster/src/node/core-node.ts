import type { Address } from '@quorate/env';
import type { Client } from '../client/client.ts';
import type { ClientOptions } from '../client/options.ts';
import type { Core, WholeNode } from '../core/core.ts';
import type { CoreStatus } from '../protocol/statuses.ts';
import type { CrdtPeers } from './backup/crdt-hosts.ts';
import type { NodeRanges } from './node-ranges.ts';

/** A running node of the consistent core. */
export interface CoreNode extends AsyncDisposable, WholeNode {
  /** Direct access to the key space from this process, without permission checks. */
  readonly core: Core;
  /** Direct access to the transactional key-value store from this process. */
  readonly ranges: NodeRanges;
  /** The data addresses of the members, for a node with CRDT stores. */
  readonly crdtPeers: CrdtPeers;
  /** The address that the node listens on, with the actual port if 0 was configured. */
  readonly address: Address;
  /** The node's current status. */
  readonly status: CoreStatus;
  /**
   * Returns a client that connects through this node and closes when the node stops, after releasing its locks,
   * leaderships and permits. Waits until the cluster has a majority or `signal` aborts.
   */
  client(
    options?: Partial<Omit<ClientOptions, 'env'>> & { readonly signal?: AbortSignal | undefined },
  ): Promise<Client>;
  /**
   * Shuts down gracefully: transfers leadership if that is quick, finishes requests in flight, and closes. Idempotent.
   */
  stop(): Promise<void>;
  /**
   * Resolves if the disk fails or an invariant is violated. The node then acknowledges nothing, and the process must
   * exit.
   */
  readonly fatal: Promise<Error>;
  /**
   * Resolves if this node is removed from its cluster. It then serves nothing, and its data directory is of no further
   * use.
   */
  readonly removed: Promise<void>;
}
