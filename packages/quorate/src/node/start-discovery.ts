/** Starts a node's service discovery: Consul's HTTP API with the health checks, and DNS. */
import { networkInterfaces } from 'node:os';
import { formatAddress } from '@quorate/cluster/client';
import type { Audit, Core } from '@quorate/cluster/core';
import type { Env, Metric } from '@quorate/env';
import type { Credentials } from '@quorate/env/node';
import { startConsulGateway } from '@quorate/gateways/consul';
import { HealthChecks, ProbePolicy, RegistryView, resolveHost } from '@quorate/gateways/discovery';
import { startDnsGateway } from '@quorate/gateways/dns';
import type { NodeSettings } from '../config/node-settings.ts';

export interface Discovery {
  readonly addresses: { consul?: string; dns?: string };
  readonly metrics: readonly Metric[];
  close(): Promise<void>;
}

interface NodeParts {
  readonly core: Core;
  readonly credentials: Credentials | undefined;
  readonly allowedSites: readonly string[];
  readonly audit: Audit | undefined;
  /** The node's other ports, the native one first. Health checks must not reach them. */
  readonly ports: readonly number[];
}

/** Resolves with undefined if neither `consulPort` nor `dnsPort` is set. `env` must not encrypt connections. */
export async function startDiscovery(
  env: Env,
  settings: NodeSettings,
  node: NodeParts,
): Promise<Discovery | undefined> {
  const { host, consulPort, dnsPort, datacenter, connectionsMax } = settings;
  if (consulPort === undefined && dnsPort === undefined) return undefined;
  const { core, credentials, allowedSites, audit } = node;
  const registry = new RegistryView(env, core);
  const parts: { readonly metrics: readonly Metric[]; close(): Promise<void> }[] = [];
  const discovery: Discovery = {
    addresses: {},
    get metrics() {
      return [registry, ...parts].flatMap(({ metrics }) => metrics);
    },
    async close() {
      await Promise.all(parts.map((part) => part.close()));
      registry[Symbol.dispose]();
    },
  };
  const shared = { host, registry, datacenter, connectionsMax };
  const ownPorts = [...node.ports];
  try {
    if (dnsPort !== undefined) {
      const dns = await startDnsGateway(env, core, { ...shared, port: dnsPort, user: settings.dnsUser });
      parts.push(dns);
      ownPorts.push(dns.address.port);
      discovery.addresses.dns = formatAddress(dns.address);
    }
    if (consulPort !== undefined) {
      const policy = new ProbePolicy({
        ...{ host, ownPorts, networks: settings.healthCheckNetworks, resolve: resolveHost },
        ownAddresses: Object.values(networkInterfaces()).flatMap((all = []) => all.map(({ address }) => address)),
        members: () => core.members,
      });
      const options = { ...shared, port: consulPort, policy, credentials, allowedSites, audit };
      const consul = await startConsulGateway(env, core, options);
      ownPorts.push(consul.address.port);
      parts.push(consul, new HealthChecks(env, core, { registry, policy }));
      discovery.addresses.consul = formatAddress(consul.address);
    }
    return discovery;
  } catch (error) {
    await discovery.close();
    throw error;
  }
}
