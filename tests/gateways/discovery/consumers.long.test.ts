/** Prometheus, Traefik and HAProxy follow the registry. The last two use the configurations in deploy/. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../free-ports.ts';
import { foldersOnPath, program } from '../../servers/own-server.fixture.ts';
import {
  type DiscoveryNode,
  eventually,
  HOST,
  httpServer,
  scratchDirectory,
  startDiscoveryNode,
} from './node.fixture.ts';

const [traefik, haproxy] = ['traefik', 'haproxy'].map((name) => program(name, [...foldersOnPath(), '/usr/sbin']));
/** Debian builds Prometheus without Consul discovery, so look for a build that has it, such as conda-forge's. */
const prometheus = foldersOnPath()
  .flatMap((folder) => program('prometheus', [folder]) ?? [])
  .find((path) => readFileSync(path).includes('discovery/consul'));

const deployed = (path: string): string => readFileSync(new URL(`../../../deploy/${path}`, import.meta.url), 'utf8');

/** Runs a program with a configuration file until the test ends. */
function launch(path: string, configuration: string, flags: (file: string) => string[]): void {
  const cwd = scratchDirectory();
  const file = join(cwd, 'configuration.yaml');
  writeFileSync(file, configuration);
  const child = spawn(path, flags(file), { cwd, stdio: 'ignore' });
  const exited = once(child, 'exit');
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await exited;
  });
}

/** Registers an instance of `orders` that responds with its id. */
async function addInstance({ api }: DiscoveryNode, ID: string): Promise<void> {
  const Port = await httpServer((_, response) => response.end(ID));
  const Tags = ['traefik.enable=true', 'traefik.http.routers.orders.rule=PathPrefix(`/orders`)'];
  await api.register({ Name: 'orders', ID, Address: HOST, Port, Tags, Check: { TTL: '1h', Status: 'passing' } });
}

/** Checks that a proxy follows registrations and failed checks, and keeps its instances when the registry stops. */
async function expectBalancing(cluster: DiscoveryNode, port: number): Promise<void> {
  const reached = async (): Promise<string[]> => {
    const ids = new Set<string>();
    for (let i = 0; i < 12; i++) ids.add(await (await fetch(`http://${HOST}:${port}/orders`)).text());
    return [...ids].sort();
  };
  for (const id of ['a', 'b']) await addInstance(cluster, id);
  await eventually(async () => expect(await reached()).toEqual(['a', 'b']));
  await addInstance(cluster, 'c');
  await cluster.api.send('PUT agent/check/fail/service:a');
  await eventually(async () => expect(await reached()).toEqual(['b', 'c']));
  await cluster.node.stop();
  for (const until = performance.now() + 5000; performance.now() < until;) {
    expect(await reached()).toEqual(['b', 'c']);
    await new Promise((resolve) => setTimeout(resolve, 250));
  }
}

test.skipIf(haproxy === undefined)('HAProxy balances over SRV records', async () => {
  const [cluster, [port]] = [await startDiscoveryNode(), await freePorts(1)];
  const configuration = deployed('haproxy/haproxy.cfg')
    .replace(/:74\d5/g, `:${cluster.dnsPort}`)
    .replace(':8080', `:${port}`);
  launch(haproxy!, configuration, (file) => ['-db', '-f', file]);
  await expectBalancing(cluster, port!);
});

describe.skipIf(traefik === undefined)('Traefik', () => {
  test('routes by the tags in the catalog', async () => {
    const [cluster, [port]] = [await startDiscoveryNode(), await freePorts(1)];
    const configuration = deployed('traefik/traefik.yaml')
      .replace(':7416', `:${cluster.api.port}`)
      .replace(':8080', `:${port}`);
    launch(traefik!, configuration, (file) => ['--configFile', file]);
    await expectBalancing(cluster, port!);
  });
});

describe.skipIf(prometheus === undefined)('Prometheus', () => {
  test('finds its targets with consul_sd_configs', async () => {
    const [cluster, [port]] = [await startDiscoveryNode(), await freePorts(1)];
    await addInstance(cluster, 'a');
    const discovery = { server: cluster.node.addresses.consul, refresh_interval: '1s' };
    const configuration = JSON.stringify({ scrape_configs: [{ job_name: 'all', consul_sd_configs: [discovery] }] });
    const flags = ['--storage.tsdb.path=data', `--web.listen-address=${HOST}:${port}`];
    launch(prometheus!, configuration, (file) => [`--config.file=${file}`, ...flags]);
    const targets = async (): Promise<string[]> => {
      const { data } = JSON.parse(await (await fetch(`http://${HOST}:${port}/api/v1/targets`)).text());
      const labels: Record<string, string>[] = data.activeTargets.map((target: never) => target['discoveredLabels']);
      return labels.map((each) => `${each['__meta_consul_service_id']} ${each['__meta_consul_health']}`).sort();
    };
    await eventually(async () => expect(await targets()).toEqual(['a passing']));
    await addInstance(cluster, 'b');
    await cluster.api.send('PUT agent/service/deregister/a');
    await eventually(async () => expect(await targets()).toEqual(['b passing']));
  });
});
