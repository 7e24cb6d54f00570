import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import * as http from 'node:http';
import * as https from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { COMMAND } from '../../../tools/test/command.ts';
import { freePorts } from '../../free-ports.ts';

/** Generous timeouts, so that a busy machine does not cause spurious elections. */
const LONG_TIMEOUTS = ['--heartbeat-interval', '500', '--election-timeout', '5000'];

export interface QuorateEtcdOptions {
  readonly nodes: number;
  /** TLS files for the client port. Without them, it uses plain text. */
  readonly tls?: { readonly ca: string; readonly cert: string; readonly key: string };
  /** Additional etcd flags. */
  readonly flags?: readonly string[];
}

interface Status {
  readonly header?: { readonly member_id: string };
  readonly leader?: string;
}

/** A cluster of Quorate processes, each started with `quorate etcd` and etcd's flags. */
export class QuorateEtcd {
  /** The client URL of each node. */
  readonly urls: readonly string[];
  readonly #directory: string = mkdtempSync(join(tmpdir(), 'quorate-etcd-'));
  readonly #options: QuorateEtcdOptions;
  readonly #peerUrls: readonly string[];
  readonly #processes: ChildProcess[];

  private constructor(options: QuorateEtcdOptions, ports: readonly number[]) {
    this.#options = options;
    const scheme = options.tls === undefined ? 'http' : 'https';
    this.urls = ports.slice(0, options.nodes).map((port) => `${scheme}://127.0.0.1:${port}`);
    this.#peerUrls = ports.slice(options.nodes).map((port) => `http://127.0.0.1:${port}`);
    this.#processes = this.urls.map((_, node) => this.#launch(node));
  }

  static async start(options: QuorateEtcdOptions): Promise<QuorateEtcd> {
    const cluster = new QuorateEtcd(options, await freePorts(2 * options.nodes));
    await cluster.leader();
    return cluster;
  }

  #launch(node: number): ChildProcess {
    const { tls, flags = [] } = this.#options;
    const [url, peerUrl] = [this.urls[node]!, this.#peerUrls[node]!];
    const all = [
      ...['--name', `n${node}`, '--data-dir', join(this.#directory, String(node)), '--log-level', 'error'],
      ...['--initial-cluster', this.#peerUrls.map((each, i) => `n${i}=${each}`).join(',')],
      ...['--listen-peer-urls', peerUrl, '--initial-advertise-peer-urls', peerUrl],
      ...['--listen-client-urls', url, '--advertise-client-urls', url],
      ...(tls === undefined ? [] : ['--cert-file', tls.cert, '--key-file', tls.key]),
      ...LONG_TIMEOUTS,
      ...flags,
    ];
    return spawn(process.execPath, [COMMAND, 'etcd', ...all], { stdio: ['ignore', 'ignore', 'inherit'] });
  }

  /** Starts another node with the variables that `etcdctl member add` prints. `url` is its client URL. */
  join(variables: Readonly<Record<string, string>>, url: string): void {
    const peerUrl = variables['ETCD_INITIAL_ADVERTISE_PEER_URLS']!;
    const flags = [
      ...['--data-dir', join(this.#directory, url.replace(/\W+/g, '-')), '--log-level', 'error', ...LONG_TIMEOUTS],
      ...['--listen-peer-urls', peerUrl, '--listen-client-urls', url, '--advertise-client-urls', url],
    ];
    const env = { ...process.env, ...variables };
    this.#processes.push(spawn(process.execPath, [COMMAND, 'etcd', ...flags], { env, stdio: 'inherit' }));
  }

  /** Waits until all nodes agree on a leader, and returns its index. */
  async leader(): Promise<number> {
    for (let attempt = 0; attempt < 1200; attempt++) {
      const answers = await Promise.all(
        this.urls.map((url): Promise<Status> => this.ask('maintenance/status', {}, url).catch(() => ({}))),
      );
      const leaders = new Set(answers.map(({ leader }) => leader));
      const [leader] = leaders;
      if (leaders.size === 1 && leader !== undefined && leader !== '0') {
        return answers.findIndex(({ header }) => header?.member_id === leader);
      }
      await pause(100);
    }
    await this.stop();
    throw new Error('the nodes did not elect a leader within two minutes');
  }

  /** Sends a JSON request, like `curl -d BODY URL/v3/PATH`. It goes to the first node by default. */
  ask(path: string, body: object = {}, url: string = this.urls[0]!): Promise<Record<string, unknown>> {
    const { tls } = this.#options;
    const options = { method: 'POST', timeout: 5000, ...(tls && { ca: readFileSync(tls.ca) }) };
    return new Promise((resolve, reject) => {
      const request = (tls === undefined ? http : https).request(`${url}/v3/${path}`, options, (answer) => {
        let text = '';
        answer.setEncoding('utf8');
        answer.on('data', (part: string) => {
          text += part;
        });
        answer.on('end', () => {
          if (answer.statusCode === 200) resolve(JSON.parse(text));
          else reject(new Error(`${path}: ${answer.statusCode} ${text}`));
        });
      });
      request.on('error', reject);
      request.end(JSON.stringify(body));
    });
  }

  async stop(): Promise<void> {
    const running = this.#processes.filter(({ exitCode, signalCode }) => exitCode === null && signalCode === null);
    const ended = running.map((child) => once(child, 'exit'));
    for (const child of running) child.kill('SIGKILL');
    await Promise.all(ended);
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
