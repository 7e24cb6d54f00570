/** A simulated cluster whose nodes run the registry, Consul's API, DNS and the health checks. Probes are faked. */
import { toBytes } from '@quorate/cluster/client';
import type { Core } from '@quorate/cluster/core';
import { startCoreNode } from '@quorate/cluster/node';
import { Instant } from '@quorate/patterns/base';
import type { CheckStatus } from '@quorate/patterns/discovery';
import { World } from '@quorate/sim/world';
import { type Answer, type DecodedPacket, decode, encode, type Packet, type RecordType } from 'dns-packet';
import { HealthChecks, type Probe, ProbePolicy, RegistryView } from '../discovery/index.ts';
import { DnsResponder } from '../dns/responder.ts';
import { pathOf, queryOf } from '../http/target.ts';
import { ConsulApi } from './consul-api.ts';

export interface SimulatedNode {
  readonly core: Core;
  readonly api: ConsulApi;
  readonly dns: DnsResponder;
  readonly checks: HealthChecks;
}

export interface Reply {
  readonly status: number;
  readonly index: number;
  readonly text: string;
  readonly body: Buffer;
}

export interface RequestOptions {
  readonly node?: string;
  readonly from?: string;
  readonly onDisconnect?: (listener: () => void) => void;
}

export type DnsResponse = DecodedPacket & Record<'answers' | 'additionals', Answer[]> & { readonly rcode: string };

interface HealthEntry {
  readonly Service: { readonly ID: string };
  readonly Checks: readonly { readonly Status: string; readonly Output: string }[];
}

export const entriesOf = ({ text }: Reply): HealthEntry[] => JSON.parse(text);
export const idsOf = (reply: Reply): string[] => entriesOf(reply).map(({ Service }) => Service.ID);

const PORT = 7410;
/** Heartbeats are infrequent, because they dominate the cost of a run. Snapshots make lagging nodes reload. */
const RAFT = { electionTimeoutMs: 1000, heartbeatIntervalMs: 400, snapshotEntries: 40 } as const;
const PROBE_MS = 5;

export class SimulatedCluster {
  readonly world: World;
  readonly names: readonly string[];
  readonly nodes = new Map<string, SimulatedNode>();
  /** What a probe of each IP address finds. Default: `passing`. */
  readonly health = new Map<string, CheckStatus | 'silent'>();
  /** The addresses of host names. */
  readonly hosts = new Map<string, readonly string[]>();
  readonly probes: Probe[] = [];

  private constructor(size: number, seed: bigint) {
    this.world = new World({ seed });
    this.names = ['a', 'b', 'c'].slice(0, size);
  }

  static async start(size = 1, seed = 1n): Promise<SimulatedCluster> {
    const cluster = new SimulatedCluster(size, seed);
    for (const name of cluster.names) cluster.start(name);
    await cluster.run(4000);
    return cluster;
  }

  start(name: string): void {
    this.nodes.delete(name);
    const initialCluster = Object.fromEntries(this.names.map((each) => [each, `${each}:${PORT}`]));
    this.world.node(name).start(async (env) => {
      const storage = { segmentBytes: 1 << 16, zeroAheadBytes: 4096 };
      const where = { dataDirectory: '/data', listen: { host: name, port: PORT } };
      const node = await startCoreNode(env, { name, ...where, initialCluster, raft: RAFT, storage });
      const { core } = node;
      const registry = new RegistryView(env, core);
      const policy = new ProbePolicy({
        ...{ host: name, networks: ['10.0.0.0/8'], ownPorts: [PORT], ownAddresses: [], members: () => core.members },
        resolve: async (host) => this.hosts.get(host) ?? [],
      });
      const checks = new HealthChecks(env, core, {
        registry,
        policy,
        prober: (probe) =>
          new Promise((resolve) => {
            this.probes.push(probe);
            const status = this.health.get(probe.ip) ?? 'passing';
            const at = Instant.add(env.clock.monotonic(), PROBE_MS);
            if (status !== 'silent') env.timers.at(at, () => resolve({ status, output: `found ${status}` }));
          }),
      });
      const api = new ConsulApi(env, core, { registry, policy, waitersMax: 100 });
      this.nodes.set(name, { core, checks, api, dns: new DnsResponder(env, core, { registry }) });
      return node;
    });
  }

  get running(): string[] {
    return this.names.filter((name) => this.world.node(name).isRunning && this.nodes.has(name));
  }

  get checkers(): string[] {
    return this.running.filter((name) => this.nodes.get(name)!.checks.isActive);
  }

  async run(forMs: number): Promise<void> {
    await this.world.run({ forMs });
  }

  /** Sends a request such as `GET health/service/web`, without advancing time. It never settles if the node dies. */
  async send(line: string, body?: unknown, options: RequestOptions = {}): Promise<Reply> {
    const { node = 'a', from = '10.0.0.1', onDisconnect = () => {} } = options;
    const [method = '', target] = line.split(' ');
    const url = `/v1/${target}`;
    const bytes = toBytes(typeof body === 'string' ? body : (JSON.stringify(body) ?? ''));
    const request = {
      method,
      path: pathOf(url),
      query: queryOf(url),
      body: bytes,
      from,
      credentials: {},
      onDisconnect,
    };
    const { api } = this.nodes.get(node)!;
    const response = await this.world.node(node).call(() => api.handle(request));
    return { status: response.status, index: response.index ?? 0, body: response.body, text: response.body.toString() };
  }

  /** Like `send`, and runs the world until the response arrives. */
  ask(line: string, body?: unknown, options?: RequestOptions): Promise<Reply> {
    return this.world.settle(this.send(line, body, options), 700_000);
  }

  async register(service: object, options?: RequestOptions): Promise<void> {
    const { status, text } = await this.ask('PUT agent/service/register', service, options);
    if (status !== 200) throw new Error(`${status} ${text}`);
  }

  async passing(service: string, node = 'a'): Promise<string[]> {
    return idsOf(await this.ask(`GET health/service/${service}?passing`, undefined, { node }));
  }

  dig(name: string, type: RecordType, { node = 'a', tcp = false, more = {} as Packet } = {}): DnsResponse {
    const query = encode({ id: 7, type: 'query', questions: [{ name, type }], ...more });
    return decode(this.nodes.get(node)!.dns.respond(query, tcp ? 'tcp' : 'udp')!) as DnsResponse;
  }

  metric(name: string, node = 'a'): number | undefined {
    return this.nodes.get(node)!.api.metrics.find((metric) => metric.name === name)?.samples[0]?.value;
  }
}
