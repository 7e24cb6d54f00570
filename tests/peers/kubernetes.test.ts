/**
 * The Kubernetes API server stores objects in etcd, and serves reads from a cache that relies on watch progress
 * requests.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { Agent, request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { freePorts } from '../free-ports.ts';
import { program } from './own-server.fixture.ts';

const apiserver = program('kube-apiserver');
if (apiserver === undefined) console.warn('skipped: kube-apiserver is not installed');
const COMMAND = fileURLToPath(new URL('../../packages/quorate/bin/quorate.js', import.meta.url));
const MAPS = '/api/v1/namespaces/default/configmaps';
const WRITERS = 10;
const EACH = 10;

describe.skipIf(apiserver === undefined)('Kubernetes’ API server', () => {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-kubernetes-'));
  const file = (name: string): string => join(directory, name);
  const running: ChildProcess[] = [];
  const agent = new Agent({ keepAlive: true, maxSockets: WRITERS });
  let port = 0;

  beforeAll(async () => {
    const [peer, client, secure] = (await freePorts(3)) as [number, number, number];
    port = secure;
    const url = (at: number): string => `http://127.0.0.1:${at}`;
    const { privateKey, publicKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
    writeFileSync(file('sa.key'), privateKey.export({ type: 'pkcs1', format: 'pem' }));
    writeFileSync(file('sa.pub'), publicKey.export({ type: 'spki', format: 'pem' }));
    writeFileSync(file('tokens.csv'), 'secret,admin,1,system:masters\n');
    const places = ['--listen-peer-urls', url(peer), '--initial-cluster', `a=${url(peer)}`];
    const clients = ['--listen-client-urls', url(client), '--advertise-client-urls', url(client)];
    const node = [COMMAND, 'etcd', '--name', 'a', '--data-dir', file('data'), ...places, ...clients];
    const flags = {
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
    };
    running.push(spawn(process.execPath, node, { stdio: 'ignore' }));
    const given = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
    running.push(spawn(apiserver!, given, { stdio: 'ignore' }));
    while ((await ask('GET', '/readyz').catch(() => undefined))?.status !== 200) await pause(200);
    while ((await ask('GET', '/api/v1/namespaces/default')).status !== 200) await pause(200);
  });

  afterAll(async () => {
    agent.destroy();
    for (const child of running.toReversed()) {
      const ended = once(child, 'exit');
      child.kill('SIGKILL');
      await ended;
    }
    rmSync(directory, { recursive: true, force: true });
  });

  async function ask(method: string, path: string, body?: unknown): Promise<{ status: number; text: string }> {
    const own = file('certificates/apiserver.crt');
    const ca = existsSync(own) ? readFileSync(own) : undefined;
    const headers = { authorization: 'Bearer secret', 'content-type': 'application/json' };
    const call = request({ host: '127.0.0.1', port, method, path, headers, agent, ca });
    call.end(body === undefined ? undefined : JSON.stringify(body));
    const [response] = await once(call, 'response');
    const chunks: Buffer[] = [];
    for await (const chunk of response) chunks.push(chunk as Buffer);
    return { status: response.statusCode, text: String(Buffer.concat(chunks)) };
  }

  test('finds every object in its cache as soon as it is written, with concurrent writers', async () => {
    const write = async (writer: number): Promise<void> => {
      for (let i = 0; i < EACH; i++) {
        const name = `w${writer}-${i}`;
        const { status } = await ask('POST', MAPS, { metadata: { name }, data: { value: 'x'.repeat(1000) } });
        const { text } = await ask('GET', MAPS);
        expect([status, text.includes(`"${name}"`)]).toEqual([201, true]);
      }
    };
    await Promise.all(Array.from({ length: WRITERS }, (_, writer) => write(writer)));
    const reads = (await ask('GET', '/metrics')).text.match(/^apiserver_watch_cache_consistent_read_total\{.*$/gm)!;
    const ofMaps = reads.filter((line) => line.includes('"configmaps"'));
    expect(ofMaps).toEqual([expect.stringMatching(/fallback="false".*success="true"\} \d{3}$/)]);
  });
});
