/** Consul's nodes: the members of the cluster, and the hosts of instances that were registered without a node. */
import { findAddress } from '@quorate/cluster/client';
import type { MemberRecord } from '@quorate/cluster/core';
import type { ServiceInstance } from '@quorate/patterns/discovery';
import { INSTANCE_KEYS } from './keys.ts';

/** A node's checks and maintenance are stored as an instance of this service, so the health checker runs them too. */
export const NODE_SERVICE = '_consul-node';

export const nodeRecordKey = (node: string): string =>
  INSTANCE_KEYS.record({ service: NODE_SERVICE, recordId: `${node}/${NODE_SERVICE}` });

export const isNodeRecord = (key: string): boolean => key.startsWith(INSTANCE_KEYS.recordsOf(NODE_SERVICE));

export interface CatalogNode {
  readonly name: string;
  readonly address: string;
}

/** What the Consul gateway stores in an instance's `extensions.consul`. */
export interface ConsulExtension {
  readonly nodeAddress: string;
  /** The address of the client that registered the instance, or the node's if the client was local. */
  readonly registrant: string;
  /** False if the registration had no address, and `registrant` stands in for it. */
  readonly hasAddress: boolean;
  readonly enableTagOverride: boolean;
  readonly taggedAddresses?: Readonly<Record<string, unknown>> | undefined;
}

export function extensionOf({ extensions }: ServiceInstance): Partial<ConsulExtension> {
  return Object(extensions?.['consul']);
}

export function nodeOfMember({ name, peerAddress }: MemberRecord): CatalogNode {
  return { name: name.replaceAll('/', '-'), address: findAddress(peerAddress)?.host ?? '' };
}

/** An instance without a node is shown on a node that is named after its address, such as `10-0-0-5`. */
export function nodeOfInstance(instance: ServiceInstance): CatalogNode {
  const { node, address } = instance;
  const { nodeAddress } = extensionOf(instance);
  return {
    name: node || address.replace(/[.:]/g, '-'),
    address: typeof nodeAddress === 'string' ? nodeAddress : address,
  };
}
