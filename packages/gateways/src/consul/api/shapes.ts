/** The JSON in which Consul 1.7 describes nodes, services and checks. */
import { createHash } from 'node:crypto';
import { type CheckStatus, parseIpAddress } from '@quorate/patterns/discovery';
import type { InstanceTable, RegistryEntry } from '../../discovery/instance-table.ts';
import { type CatalogNode, extensionOf, isNodeRecord, nodeOfInstance } from '../../discovery/nodes.ts';

type Json = Record<string, unknown>;
export type CheckJson = Json & { readonly CheckID: string; readonly Status: CheckStatus };

/** Nodes are not stored, so they have no revisions of their own. */
const NODE_INDEXES = { CreateIndex: 1, ModifyIndex: 1 };
export const NODE_META: Readonly<Record<string, string>> = { 'consul-network-segment': '' };

/** Derives a UUID from a node's name, so that all gateways agree on it. */
export function nodeId(name: string): string {
  return formatUuid(createHash('sha256').update(name).digest('hex'));
}

/** Formats the first 32 hexadecimal digits. */
export function formatUuid(digits: string): string {
  return digits.replace(/^(.{8})(.{4})(.{4})(.{4})(.{12}).*/, '$1-$2-$3-$4-$5');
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

/** Returns the checks of a node: `serfHealth`, and those that clients have registered. */
export function nodeChecksJson(table: InstanceTable, node: CatalogNode): CheckJson[] {
  const record = table.ofNode(node.name);
  return [serfHealthJson(node), ...(record === undefined ? [] : checksJson(record))];
}

/** It always passes, because instances do not depend on the process of the node that registered them. */
function serfHealthJson({ name }: CatalogNode): CheckJson {
  return {
    ...{ Node: name, CheckID: 'serfHealth', Name: 'Serf Health Status', Status: 'passing', Notes: '' },
    ...{ Output: 'Agent alive and reachable', ServiceID: '', ServiceName: '', ServiceTags: [], Type: '' },
    ...{ Definition: {}, ...NODE_INDEXES },
  } as CheckJson;
}

/**
 * Returns the checks of an instance or of a node's record. Its lease, draining and maintenance also appear as checks.
 */
export function checksJson(entry: RegistryEntry): CheckJson[] {
  const { instance, ttlMs, isLost } = entry;
  const { id, service, tags, maintenance } = instance;
  const isNode = isNodeRecord(entry.key);
  const names = isNode ? { ServiceID: '', ServiceName: '' } : { ServiceID: id, ServiceName: service };
  const owner = { Node: nodeOfInstance(instance).name, ...names, ServiceTags: tags };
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
  // An instance without a lease drains only for its node, whose own checks show that.
  if (instance.draining && ttlMs !== undefined)
    checks.push(check(`_service_draining:${service}:${id}`, 'Service Draining', 'critical', {}));
  if (maintenance !== undefined) {
    const reason = { Notes: maintenance, Type: 'maintenance' };
    if (isNode) checks.push(check('_node_maintenance', 'Node Maintenance Mode', 'critical', reason));
    else checks.push(check(`_service_maintenance:${id}`, 'Service Maintenance Mode', 'critical', reason));
  }
  return checks;
}
