/** The JSON in which Consul 1.7 describes nodes, services and checks. */
import { createHash } from 'node:crypto';
import { type CheckStatus, parseIpAddress } from '@quorate/patterns/discovery';
import type { RegistryEntry } from '../../discovery/instance-table.ts';
import { type CatalogNode, extensionOf, nodeOfInstance } from '../../discovery/nodes.ts';

type Json = Record<string, unknown>;
export type CheckJson = Json & { readonly CheckID: string; readonly Status: CheckStatus };

/** Nodes are not stored, so they have no revisions of their own. */
const NODE_INDEXES = { CreateIndex: 1, ModifyIndex: 1 };
export const NODE_META: Readonly<Record<string, string>> = { 'consul-network-segment': '' };

/** Derives a UUID from a node's name, so that all gateways agree on it. */
export function nodeId(name: string): string {
  const digest = createHash('sha256').update(name).digest('hex');
  return digest.replace(/^(.{8})(.{4})(.{4})(.{4})(.{12}).*/, '$1-$2-$3-$4-$5');
}

export function nodeJson({ name, address }: CatalogNode, datacenter: string): Json {
  const family = parseIpAddress(address)?.family;
  const byFamily = family && { [`lan_ipv${family}`]: address, [`wan_ipv${family}`]: address };
  return {
    ...{ ID: nodeId(name), Node: name, Address: address, Datacenter: datacenter },
    ...{ TaggedAddresses: { lan: address, wan: address, ...byFamily }, Meta: NODE_META, ...NODE_INDEXES },
  };
}

/** The form of `agent/services`. */
export function agentServiceJson({ instance }: RegistryEntry): Json {
  const { id, service, tags, meta, zone, port, weights } = instance;
  const { hasAddress = true, enableTagOverride = false, taggedAddresses } = extensionOf(instance);
  // To clients, an empty address means the node's.
  const address = hasAddress || instance.address !== nodeOfInstance(instance).address ? instance.address : '';
  const family = parseIpAddress(address)?.family;
  const own = { Address: address, Port: port };
  const tagged = { ...(family && { [`lan_ipv${family}`]: own, [`wan_ipv${family}`]: own }), ...taggedAddresses };
  return {
    ...{ ID: id, Service: service, Tags: tags, Meta: zone === '' ? meta : { zone, ...meta }, ...own },
    ...(Object.keys(tagged).length > 0 && { TaggedAddresses: tagged }),
    ...{ Weights: { Passing: weights.passing, Warning: weights.warning }, EnableTagOverride: enableTagOverride },
  };
}

const indexesOf = (entry: RegistryEntry): Json => ({
  CreateIndex: entry.createRevision,
  ModifyIndex: entry.modRevision,
});

/** The form of `health/service` and `catalog/node`. */
export function serviceJson(entry: RegistryEntry): Json {
  return { ...agentServiceJson(entry), Proxy: { MeshGateway: {}, Expose: {} }, Connect: {}, ...indexesOf(entry) };
}

/** The form of `catalog/service`, which merges a node and a service. */
export function catalogServiceJson(entry: RegistryEntry, datacenter: string): Json {
  const { Meta, CreateIndex: _, ModifyIndex: __, ...node } = nodeJson(nodeOfInstance(entry.instance), datacenter);
  const { Service, CreateIndex, ModifyIndex, ...service } = serviceJson(entry);
  const prefixed = Object.fromEntries(Object.entries(service).map(([name, value]) => [`Service${name}`, value]));
  return { ...node, NodeMeta: Meta, ServiceKind: '', ServiceName: Service, ...prefixed, CreateIndex, ModifyIndex };
}

/** A node's own check. It always passes, because instances do not depend on the node that registered them. */
export function nodeCheckJson({ name }: CatalogNode): CheckJson {
  return {
    ...{ Node: name, CheckID: 'serfHealth', Name: 'Serf Health Status', Status: 'passing', Notes: '' },
    ...{ Output: 'Agent alive and reachable', ServiceID: '', ServiceName: '', ServiceTags: [], Type: '' },
    ...{ Definition: {}, ...NODE_INDEXES },
  } as CheckJson;
}

/** Returns an instance's checks. Its lease, draining and maintenance also appear as checks. */
export function checksJson(entry: RegistryEntry): CheckJson[] {
  const { instance, ttlMs, isLost } = entry;
  const { id, service, tags, maintenance } = instance;
  const owner = { Node: nodeOfInstance(instance).name, ServiceID: id, ServiceName: service, ServiceTags: tags };
  const check = (CheckID: string, Name: string, Status: CheckStatus, more: Json): CheckJson => ({
    ...{ ...owner, CheckID, Name, Status, Notes: '', Output: '', Type: '', Definition: {} },
    ...more,
    ...indexesOf(entry),
  });
  const checks = instance.checks.map(({ id, name, status, output, definition: { kind, notes } }) =>
    check(id, name, status, { Output: output, Type: String(kind), Notes: typeof notes === 'string' ? notes : '' }),
  );
  if (ttlMs !== undefined) {
    const lease = { Type: 'ttl', Output: isLost ? 'The lease has expired' : '' };
    checks.push(check(`_service_lease:${service}:${id}`, 'Service Lease', isLost ? 'critical' : 'passing', lease));
  }
  if (instance.draining) checks.push(check(`_service_draining:${service}:${id}`, 'Service Draining', 'critical', {}));
  if (maintenance !== undefined) {
    const reason = { Notes: maintenance, Type: 'maintenance' };
    checks.push(check(`_service_maintenance:${id}`, 'Service Maintenance Mode', 'critical', reason));
  }
  return checks;
}
