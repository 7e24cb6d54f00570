import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Address } from '@quorate/env';
import type { Credentials } from '@quorate/env/node';
import { removeDirectory, temporaryDirectory } from '../cleanup.ts';
import type { Certificates } from './certificates.ts';
import type { Cluster } from './contender.ts';
import { leaderByStatus, waitUntilResponsive } from './etcd-cluster.ts';
import { freePorts } from './free-ports.ts';
import { Process, quorateScript } from './processes.ts';

/** Processes of `quorate serve` with default settings. */
export class QuorateCluster implements Cluster {
  readonly name = 'quorate';
  readonly native: readonly Address[];
  readonly etcd: readonly Address[];
  readonly #directory: string;
  readonly #processes: readonly Process[];
  readonly #credentials: Credentials | undefined;

  private constructor(
    directory: string,
    native: readonly Address[],
    etcd: readonly Address[],
    processes: readonly Process[],
    credentials: Credentials | undefined,
  ) {
    this.#credentials = credentials;
    this.#directory = directory;
    this.native = native;
    this.etcd = etcd;
    this.#processes = processes;
  }

  /**
   * Starts the cluster. With `certificates`, every connection uses mutual TLS.
   *
   * @param checkout Another checkout, whose build runs instead of this one's.
   */
  static async start(certificates?: Certificates, size = 3, checkout?: string): Promise<QuorateCluster> {
    const directory = temporaryDirectory('quorate-bench-');
    const ports = await freePorts(3 * size);
    const members = [...Array(size).keys()];
    const at = (index: number): Address => ({ host: '127.0.0.1', port: ports[index]! });
    const initialCluster = Object.fromEntries(members.map((i) => [`n${i}`, `127.0.0.1:${ports[i]}`]));
    const script = checkout === undefined ? quorateScript : join(checkout, 'tools/test/bundled-command.js');
    const processes = members.map((i) => {
      const config = join(directory, `n${i}.json`);
      const settings = {
        name: `n${i}`,
        dataDir: join(directory, `n${i}`),
        initialCluster,
        quotaBytes: 4 * 1024 ** 3,
        logLevel: 'error',
        port: ports[i],
        etcdPort: ports[size + i],
        httpPort: ports[2 * size + i],
        tls: certificates?.nodes[i],
      };
      writeFileSync(config, JSON.stringify(settings));
      return new Process(process.execPath, [script, 'serve', '--config', config]);
    });
    const cluster = new QuorateCluster(
      directory,
      members.map(at),
      members.map((i) => at(size + i)),
      processes,
      certificates?.client,
    );
    for (const each of processes) each.start();
    await cluster.leader();
    return cluster;
  }

  get pids(): readonly number[] {
    return this.#processes.flatMap(({ pid }) => (pid === undefined ? [] : [pid]));
  }

  leader(): Promise<number> {
    return leaderByStatus(this.etcd, this.#credentials);
  }

  kill(index: number): Promise<void> {
    return this.#processes[index]!.end('SIGKILL');
  }

  /** Restarts a member and waits until it has loaded its data and responds. */
  async restart(index: number): Promise<void> {
    this.#processes[index]!.start();
    await waitUntilResponsive(this.etcd[index]!, this.#credentials);
  }

  async stop(): Promise<void> {
    await Promise.all(this.#processes.map((each) => each.end('SIGTERM')));
    removeDirectory(this.#directory);
  }
}
