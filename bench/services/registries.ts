/** One Consul server and one Quorate node, both with durable storage, and with the same services registered. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '../cleanup.ts';
import { freePorts } from '../core/free-ports.ts';
import { Process, pause, quorateScript } from '../core/processes.ts';

export const HOST = '127.0.0.1';
/** The number of instances of each service. */
export const SERVICES = { small: 3, large: 30 } as const;

export interface Registry {
  readonly name: string;
  readonly server: Process;
  readonly httpPort: number;
  readonly dnsPort: number;
}

export const addressOf = (instance: number): string => `127.0.1.${instance + 1}`;

export async function register({ httpPort }: Registry, service: string, instance: number, tag = 'v1'): Promise<void> {
  const definition = {
    Name: service,
    ID: `${service}-${instance}`,
    Address: addressOf(instance),
    Port: 80,
    Tags: [tag],
  };
  const url = `http://${HOST}:${httpPort}/v1/agent/service/register`;
  const response = await fetch(url, { method: 'PUT', body: JSON.stringify(definition) });
  if (!response.ok) throw new Error(`cannot register: ${await response.text()}`);
}

/** Retries until `attempt` succeeds, for at most 30 seconds. */
export async function untilSuccess(attempt: () => Promise<unknown>): Promise<void> {
  for (const deadline = performance.now() + 30_000; ; await pause(100)) {
    try {
      return void (await attempt());
    } catch (error) {
      if (performance.now() > deadline) throw error;
    }
  }
}

async function filled(registry: Registry): Promise<Registry> {
  registry.server.start();
  for (const [service, count] of Object.entries(SERVICES)) {
    for (let instance = 0; instance < count; instance++)
      await untilSuccess(() => register(registry, service, instance));
    await untilSuccess(async () => {
      const response = await fetch(`http://${HOST}:${registry.httpPort}/v1/health/service/${service}?passing`);
      if (((await response.json()) as unknown[]).length !== count) throw new Error(`${service} is incomplete`);
    });
  }
  return registry;
}

export async function startQuorate(): Promise<Registry> {
  const [port, httpPort, etcdPort, consulPort, dnsPort] = (await freePorts(5)) as [
    number,
    number,
    number,
    number,
    number,
  ];
  const directory = temporaryDirectory('quorate-registry-');
  const own = { name: 'one', dataDir: join(directory, 'data'), initialCluster: { one: `${HOST}:${port}` } };
  const file = join(directory, 'quorate.json');
  writeFileSync(file, JSON.stringify({ ...own, port, httpPort, etcdPort, consulPort, dnsPort }));
  const server = new Process(process.execPath, [quorateScript, 'serve', '--config', file]);
  return filled({ name: 'Quorate', server, httpPort: consulPort, dnsPort });
}

export async function startConsul(program: string): Promise<Registry> {
  const [http, dns, rpc, lan] = (await freePorts(4)) as [number, number, number, number];
  const directory = temporaryDirectory('quorate-consul-');
  const settings = {
    ...{ server: true, bootstrap: true, data_dir: join(directory, 'data'), node_name: 'one', log_level: 'err' },
    ...{ bind_addr: HOST, client_addr: HOST, disable_update_check: true, disable_remote_exec: true },
    ports: { http, dns, server: rpc, serf_lan: lan, serf_wan: -1, grpc: -1 },
    performance: { raft_multiplier: 1 },
    limits: { http_max_conns_per_client: 10_000 },
    dns_config: { allow_stale: true, use_cache: true },
  };
  const file = join(directory, 'consul.json');
  writeFileSync(file, JSON.stringify(settings));
  const server = new Process(program, ['agent', '-config-file', file]);
  return filled({ name: 'Consul', server, httpPort: http, dnsPort: dns });
}
