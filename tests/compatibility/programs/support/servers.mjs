/** The servers that a sample is loaded into. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import pg from 'pg';
import { until } from './checks.mjs';

/** The URL of the PostgreSQL, MariaDB or Redis server that the test has started. It names no database. */
export const serverUrl = process.argv[4];

const COMMAND = fileURLToPath(new URL('../../../../packages/quorate/bin/quorate.js', import.meta.url));
/** The settings of a node's consecutive ports. */
const PORTS = ['port', 'httpPort', 'etcdPort', 'redisPort', 'dataPort', 'dnsPort', 'consulPort'];
const NODES = [1, 2, 3];

const children = [];
process.on('SIGTERM', () => process.exit(1));
process.on('exit', () => {
  for (const child of children) child.kill('SIGKILL');
});

/** Runs the command line, and returns its output. */
export async function quorate(args, { env } = {}) {
  const options = { env: { ...process.env, ...env } };
  return (await promisify(execFile)(process.execPath, [COMMAND, ...args], options)).stdout;
}

async function query(database, sql) {
  const pool = new pg.Pool({ connectionString: `${serverUrl}/${database}` });
  await pool.query(sql).finally(() => pool.end());
}

/** Creates a PostgreSQL database, runs the statements in it, and returns its URL. */
export async function newDatabase(name, ...statements) {
  const database = `${name}_${process.pid}`;
  await query('postgres', `create database ${database}`);
  for (const sql of statements) await query(database, sql);
  return `${serverUrl}/${database}`;
}

const portsOf = (basePort, service) => NODES.map((node) => basePort + 10 * node + service);
const addressesOf = (basePort, service) => portsOf(basePort, service).map((port) => `127.0.0.1:${port}`);

/** Writes the configuration files of three nodes whose data is in `folder`/n1 to n3, and returns their paths. */
export function configureCluster(folder, basePort) {
  mkdirSync(folder, { recursive: true });
  const [n1, n2, n3] = addressesOf(basePort, 0);
  return NODES.map((node) => {
    const settings = {
      name: `n${node}`,
      dataDir: `${folder}/n${node}`,
      ...Object.fromEntries(PORTS.map((name, service) => [name, basePort + 10 * node + service])),
      initialCluster: { n1, n2, n3 },
      dataSeeds: addressesOf(basePort, PORTS.indexOf('dataPort')),
    };
    const file = `${folder}/n${node}.json`;
    writeFileSync(file, JSON.stringify(settings));
    return file;
  });
}

function serve(file) {
  const child = spawn(process.execPath, [COMMAND, 'serve', '--config', file], { stdio: ['ignore', 2, 2] });
  children.push(child);
  return { child, exited: once(child, 'exit') };
}

/** Starts three nodes and waits until they are ready. `ports(n)` returns their ports for the nth of `PORTS`. */
export async function startCluster(folder, basePort) {
  const nodes = configureCluster(folder, basePort).map(serve);
  for (const address of addressesOf(basePort, PORTS.indexOf('httpPort')))
    await until(`the node at ${address}`, async () => (await fetch(`http://${address}/ready`)).ok);
  return {
    ports: (service) => portsOf(basePort, service),
    endpoints: addressesOf(basePort, 0).join(),
    async kill() {
      for (const { child } of nodes) child.kill('SIGKILL');
      await Promise.all(nodes.map(({ exited }) => exited));
    },
  };
}
