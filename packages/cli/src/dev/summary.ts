import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { tokenFileIn } from 'quorate/internal/node/token-file';
import { pluralize } from '../commands/support/pluralize.ts';
import type { Application } from './application.ts';
import type { DevNode, DevOptions } from './layout.ts';
import type { ProcessInfo } from './supervisor.ts';

function clusterDashboard({ name, host, httpPort }: DevNode, directory: string, tls: boolean | undefined): string {
  const file = tokenFileIn(join(directory, name));
  const query = existsSync(file) ? `?${new URLSearchParams({ token: readFileSync(file, 'utf8').trim() })}` : '';
  const address = `${host}:${httpPort}/${query}`;
  return tls === true ? `https://${address} (requires the client certificate)` : `http://${address}`;
}

/** Formats what `quorate dev` prints once every node is ready: the dashboard, the ports and two commands to try. */
export function summary(nodes: readonly DevNode[], { directory, tls, verbose }: DevOptions): string {
  const [first] = nodes as [DevNode];
  const ports = (key: Extract<keyof DevNode, 'port' | `${string}Port`>): string =>
    nodes.map((node) => node[key]).join(', ');
  const etcd = `${first.host}:${first.etcdPort}`;
  const certificates = '--cacert "$TLS/ca.crt" --cert "$TLS/tls.crt" --key "$TLS/tls.key"';
  const commands =
    tls === true
      ? [
          `export QUORATE_CLIENT_TLS="${resolve(directory, 'tls/client')}"; TLS=$QUORATE_CLIENT_TLS`,
          `etcdctl --endpoints https://${etcd} ${certificates} put greeting hello`,
          `redis-cli -p ${first.redisPort} --tls ${certificates} SET greeting hello`,
        ]
      : [`etcdctl --endpoints ${etcd} put greeting hello`, `redis-cli -p ${first.redisPort} SET greeting hello`];
  return [
    '',
    `Quorate is up: ${pluralize(nodes.length, 'node')} on ${first.host}`,
    '',
    `  Dashboard     ${clusterDashboard(first, directory, tls)}`,
    `  Client ports  ${ports('port')}`,
    `  HTTP ports    ${ports('httpPort')}`,
    `  etcd ports    ${ports('etcdPort')}`,
    `  Redis ports   ${ports('redisPort')}`,
    `  Consul ports  ${ports('consulPort')}${first.dnsPort === undefined ? '' : ` (DNS: ${ports('dnsPort')})`}`,
    `  Deno KV ports ${ports('kvPort')}`,
    `  Data          ${directory}`,
    ...(verbose === true ? [] : [`  Logs          ${join(directory, '*.log')} (--verbose prints them here)`]),
    '',
    'Try these in another terminal:',
    ...commands.map((command) => `  ${command}`),
    '',
    'Press Ctrl-C to stop. The data is kept for the next start.',
    '',
  ].join('\n');
}

/** Formats what `quorate dev --app` prints once the application is ready too. */
export function applicationSummary(
  nodes: readonly DevNode[],
  { dashboard, instances }: Application,
  processes: readonly ProcessInfo[],
  { directory, verbose }: DevOptions,
): string {
  const [first] = nodes as [DevNode];
  const example = processes.find((each) => each.example !== undefined)?.example;
  const ids = processes.filter(({ name }) => name !== dashboard.name).map(({ name, pid }) => `${name}=${pid}`);
  return [
    '',
    `Quorate is up: ${pluralize(nodes.length, 'node')} and ${pluralize(instances.length, 'application instance')}`,
    '',
    `  Dashboard    ${dashboard.url}`,
    `  Application  ${instances.map(({ url }) => url).join(', ')}`,
    `  Ports of ${first.name}  etcd ${first.etcdPort}, Redis ${first.redisPort}, Consul ${first.consulPort}`,
    `  Process IDs  ${ids.join(' ')} (kill one, and it restarts)`,
    ...(verbose === true ? [] : [`  Logs         ${join(directory, '*.log')} (--verbose prints them here)`]),
    '',
    ...(example === undefined ? [] : ['Try this in another terminal:', `  ${example}`, '']),
    'Press Ctrl-C to stop. The data is kept for the next start.',
    '',
  ].join('\n');
}
