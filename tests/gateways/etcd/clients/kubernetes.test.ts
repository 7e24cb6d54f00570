/**
 * The Kubernetes API server stores objects in etcd, and serves reads from a cache that relies on watch progress
 * requests.
 */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { KUBE_APISERVER, KubeApiServer } from './kube-apiserver.fixture.ts';

if (KUBE_APISERVER === undefined) console.warn('skipped: kube-apiserver is not installed');
const MAPS = '/api/v1/namespaces/default/configmaps';
const WRITERS = 10;
const EACH = 10;

describe.skipIf(KUBE_APISERVER === undefined)('Kubernetes’ API server', () => {
  let server: KubeApiServer;
  beforeAll(() => {
    server = new KubeApiServer();
    return server.start();
  });
  afterAll(() => server.stop());

  test('finds every object in its cache as soon as it is written, with concurrent writers', async () => {
    const write = async (writer: number): Promise<void> => {
      for (let i = 0; i < EACH; i++) {
        const name = `w${writer}-${i}`;
        const { status } = await server.request('POST', MAPS, {
          metadata: { name },
          data: { value: 'x'.repeat(1000) },
        });
        const { text } = await server.request('GET', MAPS);
        expect([status, text.includes(`"${name}"`)]).toEqual([201, true]);
      }
    };
    await Promise.all(Array.from({ length: WRITERS }, (_, writer) => write(writer)));
    const reads = (await server.request('GET', '/metrics')).text.match(
      /^apiserver_watch_cache_consistent_read_total\{.*$/gm,
    )!;
    const ofMaps = reads.filter((line) => line.includes('"configmaps"'));
    expect(ofMaps).toEqual([expect.stringMatching(/fallback="false".*success="true"\} \d{3}$/)]);
  });
});
