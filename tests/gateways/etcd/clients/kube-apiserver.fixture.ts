import { type ChildProcess, spawn } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { Agent, request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { COMMAND } from '../../../../tools/test/command.ts';
import { freePorts } from '../../../free-ports.ts';
import { program } from '../../../servers/own-server.fixture.ts';

export const KUBE_APISERVER = program('kube-apiserver');

export interface ApiResponse {
  readonly status: number;
  readonly text: string;
  /** Deprecation and Pod Security warnings. */
  readonly warning: string | undefined;
}

/** A real Kubernetes API server on loopback, which stores its objects in a Quorate node. */
export class KubeApiServer {
  readonly #directory = mkdtempSync(join(tmpdir(), 'quorate-kubernetes-'));
  readonly #processes: ChildProcess[] = [];
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 10 });
  #port = 0;

  async start(): Promise<void> {
    const file = (name: string): string => join(this.#directory, name);
    const [peer, client, secure] = (await freePorts(3)) as [number, number, number];
    this.#port = secure;
    const url = (port: number): string => `http://127.0.0.1:${port}`;
    const { privateKey, publicKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
    writeFileSync(file('sa.key'), privateKey.export({ type: 'pkcs1', format: 'pem' }));
    writeFileSync(file('sa.pub'), publicKey.export({ type: 'spki', format: 'pem' }));
    writeFileSync(file('tokens.csv'), 'secret,admin,1,system:masters\n');
    const peers = ['--listen-peer-urls', url(peer), '--initial-cluster', `a=${url(peer)}`];
    const clients = ['--listen-client-urls', url(client), '--advertise-client-urls', url(client)];
    const node = [COMMAND, 'etcd', '--name', 'a', '--data-dir', file('data'), ...peers, ...clients];
    const flags = Object.entries({
      'etcd-servers': url(client),
      'secure-port': secure,
      'bind-address': '127.0.0.1',
      'advertise-address': '127.0.0.1',
      'endpoint-reconciler-type': 'none',
      'cert-dir': file('certificates'),
      'token-auth-file': file('tokens.csv'),
      'authorization-mode': 'AlwaysAllow',
      'service-cluster-ip-range': '10.0.0.0/24',
      'service-account-issuer': 'https://issuer.example',
      'service-account-key-file': file('sa.pub'),
      'service-account-signing-key-file': file('sa.key'),
    }).map(([name, value]) => `--${name}=${value}`);
    this.#processes.push(spawn(process.execPath, node, { stdio: 'ignore' }));
    this.#processes.push(spawn(KUBE_APISERVER!, flags, { stdio: 'ignore' }));
    for (const path of ['/readyz', '/api/v1/namespaces/default']) {
      while ((await this.request('GET', path).catch(() => undefined))?.status !== 200) {
        if (this.#processes.some(hasExited)) throw new Error('kube-apiserver or its store exited during start-up');
        await sleep(200);
      }
    }
  }

  /** Sends a string as YAML, and any other body as JSON. */
  async request(method: string, path: string, body?: unknown): Promise<ApiResponse> {
    const certificate = join(this.#directory, 'certificates/apiserver.crt');
    const ca = existsSync(certificate) ? readFileSync(certificate) : undefined;
    const isYaml = typeof body === 'string';
    const headers = { authorization: 'Bearer secret', 'content-type': `application/${isYaml ? 'yaml' : 'json'}` };
    const call = request({ host: '127.0.0.1', port: this.#port, method, path, headers, agent: this.#agent, ca });
    call.end(isYaml ? body : JSON.stringify(body));
    const [response] = await once(call, 'response');
    return { status: response.statusCode, text: await text(response), warning: response.headers.warning };
  }

  async stop(): Promise<void> {
    this.#agent.destroy();
    for (const child of this.#processes.splice(0).reverse()) {
      if (hasExited(child)) continue;
      const exited = once(child, 'exit');
      child.kill('SIGKILL');
      await exited;
    }
    rmSync(this.#directory, { recursive: true, force: true });
  }
}

const hasExited = (child: ChildProcess): boolean => child.exitCode !== null || child.signalCode !== null;
