/** A node with the Consul and DNS ports, and loopback servers that play the instances. */
import { execFile } from 'node:child_process';
import { Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo, Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type RunningNode, type StartNodeSettings, startNode } from 'quorate';
import { onTestFinished, vi } from 'vitest';
import { freePorts } from '../../free-ports.ts';

export const HOST = '127.0.0.1';

export const eventually = <T>(check: () => T | Promise<T>): Promise<T> =>
  vi.waitFor(check, { timeout: 30_000, interval: 50 });

/** Returns a directory that is removed after the test. */
export function scratchDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-discovery-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

/** Calls Consul's API, on Quorate or on Consul. */
export class Api {
  readonly port: number;

  constructor(port: number) {
    this.port = port;
  }

  /** Sends a request such as `GET health/service/web`. */
  async send(line: string, body?: unknown, headers: Record<string, string> = {}) {
    const [method = '', path] = line.split(' ');
    const payload = typeof body === 'string' ? body : (JSON.stringify(body) ?? null);
    const response = await fetch(`http://${HOST}:${this.port}/v1/${path}`, { method, headers, body: payload });
    return { status: response.status, headers: response.headers, text: await response.text() };
  }

  async register(service: object): Promise<void> {
    const { status, text } = await this.send('PUT agent/service/register', service);
    if (status !== 200) throw new Error(`${status} ${text}`);
  }
}

export interface DiscoveryNode {
  readonly node: RunningNode;
  readonly api: Api;
  readonly dnsPort: number;
  readonly resolver: Resolver;
}

/** Starts a one-node cluster, which is stopped after the test. */
export async function startDiscoveryNode(more: Partial<StartNodeSettings> = {}): Promise<DiscoveryNode> {
  const [port, consulPort, dnsPort, httpPort] = (await freePorts(4)) as [number, number, number, number];
  const node = await startNode({
    ...{ name: 'one', dataDir: scratchDirectory(), initialCluster: { one: `${HOST}:${port}` }, logLevel: 'error' },
    ...{ port, consulPort, dnsPort, httpPort, ...more },
  });
  onTestFinished(() => node.stop());
  const resolver = new Resolver();
  resolver.setServers([`${HOST}:${dnsPort}`]);
  await eventually(() => resolver.resolveSoa('consul'));
  return { node, api: new Api(consulPort), dnsPort, resolver };
}

/** Listens on a free loopback port until the test ends. */
export async function listening(server: Server): Promise<number> {
  await once(server.listen(0, HOST), 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

export const httpServer = (listener: RequestListener): Promise<number> => listening(createServer(listener));

export async function run(program: string, words: readonly string[], env: object = {}): Promise<string> {
  const options = { env: { ...process.env, CHECKPOINT_DISABLE: '1', ...env } };
  return (await promisify(execFile)(program, words, options)).stdout.trim();
}
