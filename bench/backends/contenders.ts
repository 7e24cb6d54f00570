/** Quorate's backends and their peers. Each has a server of its own, which syncs a write before it acknowledges it. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { removeDirectory, temporaryDirectory } from '../cleanup.ts';
import { freePorts } from '../core/free-ports.ts';
import { Process, pause } from '../core/processes.ts';
import { QuorateCluster } from '../core/quorate-cluster.ts';
import { type Server, startMariadb, startPostgres, startRedis } from '../engines/servers.ts';
import { installPeers } from '../peers.ts';
import { BEE_QUEUE } from '../queue/bee-queue.ts';
import type { Library } from './libraries.ts';
import type { Feature } from './system.ts';

export interface Site {
  readonly url: string;
  stop(): Promise<void>;
}

export interface Contender {
  /** Its name in `--only`. */
  readonly id: string;
  readonly name: string;
  readonly library: Library;
  readonly features: readonly Feature[];
  /** Set if no proxy can be put before its server: SQLite has none, and a node tells its clients its own address. */
  readonly isDirectOnly?: boolean;
  /** Set if it is Quorate in another checkout. */
  readonly checkout?: string;
  /** Returns undefined if the server is not installed. */
  start(print: (text: string) => void, checkout?: string): Promise<Site | undefined>;
}

const RESTATE = ['@restatedev/restate-server@1.8.1', '@restatedev/restate-sdk@1.17.2'];

const siteOf = (server: Server | undefined, origin: string, path = ''): Site | undefined =>
  server && { url: `${origin}127.0.0.1:${server.port}${path}`, stop: server.stop };

const onPostgres = async () => siteOf(await startPostgres(), 'postgres://postgres@', '/postgres');
const onRedis = async () => siteOf(await startRedis('always'), 'redis://');
const onMariadb = async () => siteOf(await startMariadb(), 'mysql://root@', '/test');

async function onSqlite(): Promise<Site> {
  const directory = temporaryDirectory('quorate-bench-sqlite-');
  return { url: `sqlite:${join(directory, 'bench.db')}`, stop: async () => removeDirectory(directory) };
}

async function onOneNode(checkout: string | undefined): Promise<Site> {
  const cluster = await QuorateCluster.start(undefined, 1, checkout);
  return { url: `quorate://127.0.0.1:${cluster.native[0]!.port}`, stop: () => cluster.stop() };
}

async function startRestate(print: (text: string) => void): Promise<Site> {
  const peers = installPeers(RESTATE, print);
  const directory = temporaryDirectory('quorate-bench-restate-');
  const [ingress, admin, fabric] = await freePorts(3);
  const config = join(directory, 'restate.toml');
  writeFileSync(
    config,
    `base-dir = ${JSON.stringify(directory)}
disable-telemetry = true
default-num-partitions = 4
log-filter = "error"
listen-mode = "tcp"
bind-ip = "127.0.0.1"
bind-port = ${fabric}
advertised-address = "http://127.0.0.1:${fabric}"
[admin]
bind-address = "127.0.0.1:${admin}"
[ingress]
bind-address = "127.0.0.1:${ingress}"
`,
  );
  const program = `node_modules/@restatedev/restate-server-${process.platform}-${process.arch}/bin/restate-server`;
  const server = new Process(join(peers, program), ['--config-file', config]);
  server.start();
  const isUp = (url: string): Promise<boolean> =>
    fetch(url).then(
      ({ ok }) => ok,
      () => false,
    );
  const url = `http://127.0.0.1:${ingress}`;
  for (
    let tries = 0;
    !(await isUp(`${url}/restate/health`)) || !(await isUp(`http://127.0.0.1:${admin}/health`));
    tries++
  ) {
    if (tries === 600) throw new Error('Restate did not start within a minute');
    await pause(100);
  }
  return { url, stop: () => server.end('SIGKILL').then(() => removeDirectory(directory)) };
}

const backend = (id: string, name: string, start: Contender['start']): Contender => ({
  id,
  name,
  library: 'quorate',
  features: ['workflows', 'jobs', 'events', 'actors'],
  start,
});

const peer = (library: Library, name: string, features: readonly Feature[], start: Contender['start']): Contender => ({
  id: library,
  name,
  library,
  features,
  start,
});

export const BACKENDS: readonly Contender[] = [
  backend('postgres', 'PostgreSQL', onPostgres),
  backend('redis', 'Redis', onRedis),
  { ...backend('sqlite', 'SQLite', onSqlite), isDirectOnly: true },
  { ...backend('cluster', 'One node', (_, checkout) => onOneNode(checkout)), isDirectOnly: true },
  backend('mariadb', 'MariaDB', onMariadb),
];

export const PEERS: readonly Contender[] = [
  peer('restate', 'Restate', ['workflows', 'actors'], startRestate),
  peer('dbos', 'DBOS', ['workflows'], onPostgres),
  peer('bee-queue', 'bee-queue', ['jobs'], (print) => {
    installPeers([BEE_QUEUE], print);
    return onRedis();
  }),
  peer('graphile-worker', 'graphile-worker', ['jobs'], onPostgres),
  peer('redis-streams', 'Redis Streams', ['events'], onRedis),
];
