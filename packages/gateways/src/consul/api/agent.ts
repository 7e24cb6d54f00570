/** The reads of `/v1/agent` and `/v1/status`. Each gateway is one agent, and lists only its own registrations. */
import { findAddress } from '@quorate/cluster/client';
import type { MemberStatus } from '@quorate/cluster/core';
import type { RegistryEntry } from '../../discovery/instance-table.ts';
import { nodeOfMember } from '../../discovery/nodes.ts';
import { readableServices } from '../access.ts';
import { ApiError, type Call, type Gateway, json } from '../exchange.ts';
import { ownNode } from '../registrar.ts';
import type { Routes } from './route.ts';
import { agentServiceJson, checksJson, NODE_META, nodeId } from './shapes.ts';

/** The version whose API is served. Some clients select features by it. */
const CONSUL_VERSION = '1.7.3';
const SERF_ALIVE = 1;

function memberJson(member: MemberStatus, datacenter: string): Record<string, unknown> {
  const { name, address } = nodeOfMember(member);
  const port = findAddress(member.peerAddress)?.port ?? 0;
  const versions = { build: `${CONSUL_VERSION}:quorate`, vsn: '2', vsn_min: '2', vsn_max: '3', raft_vsn: '3' };
  return {
    ...{ Name: name, Addr: address, Port: port, Status: SERF_ALIVE },
    Tags: { role: 'consul', dc: datacenter, id: nodeId(name), port: String(port), segment: '', ...versions },
    ...{ ProtocolMin: 1, ProtocolMax: 5, ProtocolCur: 2, DelegateMin: 2, DelegateMax: 5, DelegateCur: 4 },
  };
}

function selfJson(gateway: Gateway): Record<string, unknown> {
  const { core, datacenter } = gateway;
  const { name } = ownNode(gateway);
  const { memberId, version } = core.status;
  const config = { Datacenter: datacenter, NodeName: name, NodeID: nodeId(name), Version: CONSUL_VERSION };
  return {
    Config: { ...config, Revision: `quorate-${version}`, Server: true },
    DebugConfig: { ...config, ConnectEnabled: false, GRPCPort: -1 },
    Coord: null,
    Member: memberJson(core.members.find(({ id }) => id === memberId)!, datacenter),
    Stats: {},
    Meta: NODE_META,
  };
}

export function agentRoutes(gateway: Gateway): Routes {
  const { core, registry, datacenter } = gateway;
  const own = async (call: Call): Promise<RegistryEntry[]> => {
    await registry.sync();
    const [{ name }, mayRead] = [ownNode(gateway), readableServices(call.core)];
    return registry.table.all.filter((entry) => entry.instance.node === name && mayRead(entry.name.service));
  };
  const byKey = <T>(items: readonly T[], keyOf: (item: T) => unknown) =>
    json(Object.fromEntries(items.map((item) => [keyOf(item), item])));
  const service = async (call: Call) => {
    const entry = (await own(call)).find(({ instance }) => instance.id === call.name);
    if (entry === undefined) throw new ApiError(404, `unknown service ID: ${call.name}`);
    return json(agentServiceJson(entry));
  };
  const checks = async (call: Call) => {
    const [entries, node] = [await own(call), registry.table.ofNode(ownNode(gateway).name)];
    return byKey([...entries, ...(node === undefined ? [] : [node])].flatMap(checksJson), ({ CheckID }) => CheckID);
  };
  const leader = (): string => core.members.find(({ id }) => id === core.status.raft.leader)?.peerAddress ?? '';
  return {
    'agent/self': { GET: () => json(selfJson(gateway)) },
    'agent/members': { GET: () => json(core.members.map((member) => memberJson(member, datacenter))) },
    'agent/services': { GET: async (call) => byKey((await own(call)).map(agentServiceJson), ({ ID }) => ID) },
    'agent/service/': { GET: service },
    'agent/checks': { GET: checks },
    'status/leader': { GET: () => json(leader()) },
    'status/peers': { GET: () => json(core.members.flatMap((each) => (each.isLearner ? [] : each.peerAddress))) },
  };
}
