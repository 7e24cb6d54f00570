import { join } from 'node:path';
import type { Address } from '@quorate/env';
import type { Credentials } from '@quorate/env/node';
import { removeDirectory, temporaryDirectory } from '../cleanup.ts';
import { GrpcClient, STATUS } from '../etcd-client/index.ts';
import type { Certificates } from './certificates.ts';
import type { Cluster } from './contender.ts';
import { freePorts } from './free-ports.ts';
import { Process, pause } from './processes.ts';

/** A three-member etcd cluster with default settings, apart from a larger storage quota. */
export class EtcdCluster implements Cluster {
  readonly name = 'etcd';
  readonly addresses: readonly Address[];
  readonly #directory: string;
  readonly #processes: readonly Process[];
  readonly #credentials: Credentials | undefined;

  private constructor(
    directory: string,
    addresses: readonly Address[],
    processes: readonly Process[],
    credentials: Credentials | undefined,
  ) {
    this.#directory = directory;
    this.addresses = addresses;
    this.#processes = processes;
    this.#credentials = credentials;
  }

  /** Starts the cluster. With `certificates`, every connection uses mutual TLS. */
  static async start(program: string, certificates?: Certificates): Promise<EtcdCluster> {
    const scheme = certificates === undefined ? 'http' : 'https';
    const directory = temporaryDirectory('quorate-bench-etcd-');
    const ports = await freePorts(6);
    const peers = [0, 1, 2].map((at) => `${scheme}://127.0.0.1:${ports[at * 2 + 1]}`);
    const members = peers.map((url, at) => `m${at}=${url}`).join(',');
    const addresses = [0, 1, 2].map((at) => ({ host: '127.0.0.1', port: ports[at * 2]! }));
    const processes = addresses.map(({ port }, at) => {
      const client = `${scheme}://127.0.0.1:${port}`;
      return new Process(program, [
        ...[
          '--name',
          `m${at}`,
          '--data-dir',
          join(directory, `m${at}`),
          '--log-level',
          'error',
          '--initial-cluster',
          members,
        ],
        ...['--listen-client-urls', client, '--advertise-client-urls', client],
        ...['--listen-peer-urls', peers[at]!, '--initial-advertise-peer-urls', peers[at]!],
        ...['--quota-backend-bytes', String(4 * 1024 ** 3)],
        ...(certificates === undefined ? [] : tlsFlags(certificates.nodes[at]!)),
      ]);
    });
    const cluster = new EtcdCluster(directory, addresses, processes, certificates?.client);
    for (const process of processes) process.start();
    await cluster.leader();
    return cluster;
  }

  get pids(): readonly number[] {
    return this.#processes.flatMap(({ pid }) => (pid === undefined ? [] : [pid]));
  }

  leader(): Promise<number> {
    return leaderByStatus(this.addresses, this.#credentials);
  }

  kill(index: number): Promise<void> {
    return this.#processes[index]!.end('SIGKILL');
  }

  async restart(index: number): Promise<void> {
    this.#processes[index]!.start();
    await waitUntilResponsive(this.addresses[index]!, this.#credentials);
  }

  async stop(): Promise<void> {
    await Promise.all(this.#processes.map((process) => process.end('SIGTERM')));
    removeDirectory(this.#directory);
  }
}

function tlsFlags(directory: string): string[] {
  return ['', 'peer-'].flatMap((whose) => [
    ...[`--${whose}client-cert-auth`, `--${whose}trusted-ca-file`, join(directory, 'ca.crt')],
    ...[`--${whose}cert-file`, join(directory, 'tls.crt'), `--${whose}key-file`, join(directory, 'tls.key')],
  ]);
}

/** Polls the members with etcd's Status RPC, which Quorate also implements, and returns the leader's index. */
export async function leaderByStatus(addresses: readonly Address[], credentials?: Credentials): Promise<number> {
  for (let attempt = 0; attempt < 600; attempt++) {
    for (const [index, address] of addresses.entries())
      if ((await roleOf(address, credentials)) === 'leader') return index;
    await pause(50);
  }
  throw new Error('no leader was elected within 30 seconds');
}

/** Waits until the member at `address` responds. */
export async function waitUntilResponsive(address: Address, credentials?: Credentials): Promise<void> {
  for (let attempt = 0; attempt < 1200; attempt++) {
    if ((await roleOf(address, credentials)) !== undefined) return;
    await pause(50);
  }
  throw new Error(`the member at ${address.host}:${address.port} did not respond within a minute`);
}

/** Returns the member's role, or undefined if it does not respond. */
async function roleOf(address: Address, credentials: Credentials | undefined): Promise<'leader' | 'other' | undefined> {
  let client: GrpcClient | undefined;
  try {
    client = await GrpcClient.connect(address, credentials);
    const { leader, header } = await client.unary(STATUS, STATUS.request.create(), { timeoutMs: 1000 });
    return leader !== 0 && String(leader) === String(header?.memberId) ? 'leader' : 'other';
  } catch {
    return undefined;
  } finally {
    client?.close();
  }
}
