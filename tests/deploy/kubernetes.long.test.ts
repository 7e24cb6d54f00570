/** Submits deploy/kubernetes to a real API server, and runs the pods of the objects that it returns. */
import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { beforeAll, describe, expect, onTestFailed, onTestFinished, test } from 'vitest';
import { Network } from '../chaos/shared-data/network.ts';
import { type ApiResponse, KUBE_APISERVER, KubeApiServer } from '../gateways/etcd/clients/kube-apiserver.fixture.ts';
import { ContainerHost, deployFile, ROOT } from './containers.fixture.ts';
import { type KubeObject, NAMESPACE, POLL, Pod, workloadOf } from './pods.fixture.ts';

const FILES = ['cluster', 'application'] as const;
const lacksNamespaces = Network.unavailableReason !== undefined;

function create(server: KubeApiServer, yaml: string): Promise<ApiResponse> {
  const [version, kind] = ['apiVersion', 'kind'].map((field) => new RegExp(`^${field}: (.*)$`, 'm').exec(yaml)![1]!);
  const path = `/${version === 'v1' ? 'api' : 'apis'}/${version}/namespaces/${NAMESPACE}/${kind!.toLowerCase()}s`;
  return server.request('POST', `${path}?fieldValidation=Strict`, yaml);
}

function createHost(): ContainerHost {
  const host = new ContainerHost();
  onTestFailed(() => console.error(host.logs));
  onTestFinished(() => host.close());
  return host;
}

/** Runs the `quorate` command on the manual page that starts with `name`, and returns its output. */
function runFromManual(name: string, cwd: string): string {
  const page = readFileSync(join(ROOT, 'docs/cluster/containers.md'), 'utf8');
  const args = new RegExp(`^quorate (${name}[^>\n]*)`, 'm').exec(page)![1]!.trim().replaceAll("'", '').split(' ');
  return execFileSync(process.execPath, [join(ROOT, 'packages/quorate/bin/quorate.js'), ...args], { cwd }).toString();
}

describe.skipIf(KUBE_APISERVER === undefined)('Kubernetes’ API server and the manifests', () => {
  const responses = { cluster: [] as ApiResponse[], application: [] as ApiResponse[] };
  const objectsOf = (file: (typeof FILES)[number]): KubeObject[] => responses[file].map(({ text }) => JSON.parse(text));
  let misspelt: ApiResponse;
  let privileged: ApiResponse;

  beforeAll(async () => {
    const server = new KubeApiServer();
    try {
      await server.start();
      const metadata = { name: NAMESPACE, labels: { 'pod-security.kubernetes.io/warn': 'restricted' } };
      await server.request('PUT', `/api/v1/namespaces/${NAMESPACE}`, { metadata });
      const documentsOf = (file: string) => deployFile(`kubernetes/${file}.yaml`).split(/^---$/m);
      const other = documentsOf('application')
        .at(-1)!
        .replace(/^ {2}name: shop$/m, '  name: other');
      misspelt = await create(server, other.replace('readinessProbe', 'readynessProbe'));
      privileged = await create(server, other.replace('runAsNonRoot: true', 'runAsNonRoot: false'));
      for (const file of FILES) for (const yaml of documentsOf(file)) responses[file].push(await create(server, yaml));
    } finally {
      await server.stop();
    }
  }, 600_000);

  test('reports unknown fields and violations of the restricted Pod Security Standard', () => {
    expect([misspelt.status, privileged.warning]).toEqual([400, expect.stringContaining('runAsNonRoot')]);
  });

  test.each(FILES)('accepts %s.yaml without warnings, and its selectors and ports match the pods', (file) => {
    for (const { status, warning, text } of responses[file]) expect([status, warning], text).toEqual([201, undefined]);
    const { metadata, spec: pod } = workloadOf(objectsOf(file)).spec.template;
    const ports = pod.containers[0].ports.flatMap(({ name, containerPort }) => [name, containerPort]);
    for (const { spec } of objectsOf(file)) {
      expect(spec.selector.matchLabels ?? spec.selector).toEqual(metadata.labels);
      for (const { targetPort } of spec.ports ?? []) expect(ports).toContain(targetPort);
    }
  });

  test.skipIf(lacksNamespaces)('the StatefulSet forms a TLS cluster and survives a rolling update', async () => {
    const host = createHost();
    const objects = objectsOf('cluster');
    const work = host.volume('work');
    runFromManual('certs', work);
    cpSync(join(work, 'certs/node'), host.volume('quorate-tls'), { recursive: true });
    cpSync(join(work, 'certs/client'), host.volume('client'), { recursive: true });
    const run = (...command: string[]) => host.run(command, { '/run/tls': 'client' });
    const member = (ordinal: number) => `quorate-${ordinal}.quorate-peers.${NAMESPACE}.svc`;
    const endpoints = [0, 1, 2].map((ordinal) => `${member(ordinal)}:7410`).join();
    const quorate = (...args: string[]) => run('quorate', ...args, '--tls', '/run/tls', '--endpoints', endpoints);
    const statusWithoutCertificate = async (url: string) =>
      Number((await run('curl', '--cacert', '/run/tls/ca.crt', '-o', '/dev/null', '-w', '%{http_code}', url)).stdout);
    const start = (ordinal: number, overrides = {}) => new Pod(host, objects, `quorate-${ordinal}`, overrides);

    // Without a majority, a member is alive but not ready.
    const pods = [start(0)];
    await expect.poll(() => pods[0]!.probe('startupProbe'), POLL).toBe(200);
    expect([await pods[0]!.probe('livenessProbe'), await pods[0]!.probe('readinessProbe')]).toEqual([200, 503]);
    while (pods.length < workloadOf(objects).spec.replicas) pods.push(start(pods.length));
    for (const pod of pods) await pod.ready();
    expect(await pods[0]!.container.exec(['quorate', 'put', 'key/first', 'kept'])).toMatchObject({ status: 0 });
    expect(await statusWithoutCertificate(`https://${member(0)}:7411/metrics`)).toBe(403);

    for (const ordinal of [2, 1, 0]) {
      expect(await pods[ordinal]!.delete()).toBe(0);
      expect(await quorate('put', `key/${ordinal}`, 'kept')).toMatchObject({ status: 0 });
      pods[ordinal] = start(ordinal, { QUORATE_PUBLIC_METRICS: 'true' });
      await pods[ordinal].ready();
    }
    expect((await quorate('get', 'key/', '--prefix')).stdout.match(/kept/g)).toHaveLength(4);
    expect(await statusWithoutCertificate(`https://${member(0)}:7411/metrics`)).toBe(200);
    expect(await statusWithoutCertificate(`https://${member(0)}:7411/status`)).toBe(403);
  });

  test.skipIf(lacksNamespaces)('the Deployment keeps its data through a rolling update onto new disks', async () => {
    const host = createHost();
    const objects = objectsOf('application');
    const { replicas, minReadySeconds } = workloadOf(objects).spec;
    writeFileSync(join(host.volume('shop-data-key'), 'data.key'), runFromManual('data-key', ROOT));
    const CARTS = 100;
    const curl = async (pod: Pod, batch: string, ...flags: string[]) => {
      const urls = `http://${pod.container.address}:3000/carts/${batch}-[1-${CARTS}]`;
      // Retry 503, as a client of the application would. A missing cart is 404, which is not retried.
      return (await host.run(['curl', '-s', '--fail', '--retry', '5', '-w', ' %{http_code}\n', ...flags, urls])).stdout;
    };
    const write = async (pod: Pod, batch: number) =>
      expect(await curl(pod, String(batch), '-X', 'PUT', '-d', 'cart')).toBe(' 204\n'.repeat(CARTS));

    const old = Array.from({ length: replicas }, (_, at) => new Pod(host, objects, `shop-old-${at}`));
    for (const pod of old) await pod.ready();
    await write(old[0]!, 0);
    // The Deployment controller does not wait for a deleted pod to exit before it continues.
    const exits: Promise<number | null>[] = [];
    let newest = old[0]!;
    for (const [at, pod] of old.entries()) {
      newest = new Pod(host, objects, `shop-new-${at}`);
      await newest.ready();
      await Promise.all([write(newest, at + 1), sleep(minReadySeconds * 1000)]);
      exits.push(pod.delete());
    }
    expect(await Promise.all(exits)).toEqual(old.map(() => 0));
    expect(await curl(newest, `[0-${replicas}]`)).toBe('cart 200\n'.repeat(CARTS * (replicas + 1)));
  });
});
