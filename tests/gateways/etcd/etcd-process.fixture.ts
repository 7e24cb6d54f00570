import { execFile } from 'node:child_process';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { GrpcClient, STATUS } from '../../../bench/etcd-client/index.ts';
import { freePorts } from '../../free-ports.ts';
import { OwnServer } from '../../servers/own-server.fixture.ts';

/** A real single-member etcd. */
export class EtcdProcess extends OwnServer {
  #launch: () => void = () => {};

  static async start(path: string, furtherFlags: readonly string[] = []): Promise<EtcdProcess> {
    return await EtcdProcess.#begun(path, async () => {}, furtherFlags);
  }

  /** Starts an etcd restored from a snapshot. */
  static async restored(path: string, etcdctl: string, snapshot: string): Promise<EtcdProcess> {
    const env = { ...process.env, ETCDCTL_API: '3' };
    return await EtcdProcess.#begun(path, async (identity) => {
      await promisify(execFile)(etcdctl, ['snapshot', 'restore', snapshot, ...identity], { env });
    });
  }

  /** Starts etcd. `prepare` may fill the data directory first, and receives the flags that identify the member. */
  static async #begun(
    path: string,
    prepare: (identity: readonly string[]) => Promise<void>,
    furtherFlags: readonly string[] = [],
  ): Promise<EtcdProcess> {
    const [client, peer] = (await freePorts(2)) as [number, number];
    const etcd = new EtcdProcess(await OwnServer.place(path, client));
    const [clientUrl, peerUrl] = [`http://127.0.0.1:${client}`, `http://127.0.0.1:${peer}`];
    const identity = [
      ...['--data-dir', join(etcd.directory, 'data'), '--name', 'peer', '--initial-cluster', `peer=${peerUrl}`],
      ...['--initial-advertise-peer-urls', peerUrl],
    ];
    await prepare(identity);
    const flags = [
      ...identity,
      ...['--log-level', 'error'],
      ...['--listen-client-urls', clientUrl, '--advertise-client-urls', clientUrl],
      ...['--listen-peer-urls', peerUrl],
      ...furtherFlags,
    ];
    etcd.#launch = () => etcd.launch(path, flags, { stdio: 'ignore' });
    await etcd.begin();
    return etcd;
  }

  /** Starts the process, or restarts it with its existing data after `kill`. */
  async begin(): Promise<void> {
    this.#launch();
    await this.#answering();
  }

  /** Restarts etcd with an empty data directory, like a container without a volume. */
  async beginEmpty(): Promise<void> {
    await this.kill();
    await rm(join(this.directory, 'data'), { recursive: true });
    await this.begin();
  }

  /** Polls until etcd has a leader. Its log cannot be used, because the ready message differs between versions. */
  async #answering(): Promise<void> {
    for (let attempt = 0; attempt < 200; attempt++) {
      try {
        const client = await GrpcClient.connect(this);
        const { leader } = await client.unary(STATUS, STATUS.request.create(), { timeoutMs: 1000 });
        client.close();
        if (leader !== 0) return;
      } catch {
        // etcd is not ready yet.
      }
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
    await this.stop();
    throw new Error('etcd did not respond within 10 s');
  }
}
