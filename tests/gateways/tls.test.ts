import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { connect as connectSecurely } from 'node:tls';
import { promisify } from 'node:util';
import { makeSharedKey } from '@quorate/env/node';
import { Redis } from 'ioredis';
import { connect, type RunningNode, type StartNodeSettings, startNode } from 'quorate';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { quorate } from '../chaos/quorate-command.ts';
import { freePorts } from '../free-ports.ts';
import { Authority, type Certificate } from '../servers/certificates.fixture.ts';
import { program } from '../servers/own-server.fixture.ts';

const etcdctl = program('etcdctl');
const openssl = program('openssl');
for (const [name, path] of Object.entries({ etcdctl, openssl }))
  if (path === undefined) console.warn(`skipped: ${name} is not installed`);

const HOSTS = 'IP:127.0.0.1,DNS:localhost';

describe.skipIf(openssl === undefined)('nodes with certificates', () => {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-cluster-tls-'));
  let authority: Authority;
  let own: Certificate;
  let client: Certificate;
  beforeAll(() => {
    authority = new Authority(directory);
    own = authority.issue('node', HOSTS);
    client = authority.issue('somebody', 'DNS:client.test', { uses: 'clientAuth' });
  });
  const running: RunningNode[] = [];
  afterEach(async () => {
    await Promise.all(running.splice(0).map((node) => node.stop()));
  });
  afterAll(() => rmSync(directory, { recursive: true }));

  const shown = (certificate: Certificate) => ({ tlsCert: certificate.certFile, tlsKey: certificate.keyFile });
  const tls = (certificate: Certificate) => ({
    ca: authority.caFile,
    cert: certificate.certFile,
    key: certificate.keyFile,
  });

  async function start(settings: Partial<StartNodeSettings> & { readonly name: string }): Promise<RunningNode> {
    const node = await startNode({
      dataDir: mkdtempSync(join(directory, 'data-')),
      logLevel: 'error',
      ...{ tlsCa: authority.caFile, ...shown(own) },
      ...settings,
    });
    running.push(node);
    return node;
  }

  async function startOne(settings: Partial<StartNodeSettings> = {}): Promise<{ node: RunningNode; port: number }> {
    const [port, httpPort, etcdPort] = (await freePorts(3)) as [number, number, number];
    const initialCluster = { a: `127.0.0.1:${port}` };
    return { node: await start({ name: 'a', port, httpPort, etcdPort, initialCluster, ...settings }), port };
  }

  test.skipIf(etcdctl === undefined)(
    'etcdctl and the native client see the same keys, using only certificates',
    async () => {
      const { node, port } = await startOne();
      const endpoint = `https://${node.addresses.etcd}`;
      const ask = (flags: readonly string[], words: readonly string[]) =>
        promisify(execFile)(etcdctl!, ['--command-timeout=20s', '--endpoints', endpoint, ...flags, ...words], {
          env: { ETCDCTL_API: '3' },
        });
      await using native = await connect(`127.0.0.1:${port}`, { tls: tls(client) });
      const trusting = ['--cacert', authority.caFile];
      const full = [...trusting, '--cert', client.certFile, '--key', client.keyFile];
      expect((await ask(full, ['put', 'greeting', 'hello'])).stdout).toBe('OK\n');
      // A node publishes its client URLs only after it has started.
      await expect.poll(async () => (await ask(full, ['member', 'list'])).stdout).toContain(endpoint);
      expect((await ask(full, ['member', 'list'])).stdout).toContain(`https://127.0.0.1:${port}`);
      expect(new TextDecoder().decode((await native.get('greeting'))?.value)).toBe('hello');
      await expect(ask(trusting, ['get', 'greeting'])).rejects.toThrow(
        /Unauthenticated desc = .* requires a client certificate/,
      );
    },
  );

  test('the JSON gateway and the HTTP port require a certificate, except for probes', async () => {
    const { node } = await startOne();
    const { http, etcd } = node.addresses as { http: string; etcd: string };
    const body = JSON.stringify({ key: 'YQ==' });
    await using native = await node.client();
    await native.put('a', '1');
    const { ca } = authority;
    const known = { ca, cert: client.cert, key: client.key };
    expect(await ask(`https://${etcd}/v3/kv/range`, known, body)).toEqual([200, expect.stringMatching(/"count":"1"/)]);
    expect(await ask(`https://${etcd}/v3/kv/range`, { ca }, body)).toEqual([
      403,
      expect.stringMatching(/requires a client certificate/),
    ]);
    expect(await ask(`https://${http}/status`, known)).toEqual([200, expect.stringMatching(/"role": "leader"/)]);
    expect(await ask(`https://${http}/status`, { ca })).toEqual([
      403,
      expect.stringMatching(/requires a client certificate/),
    ]);
    expect(await ask(`https://${http}/health`, { ca })).toEqual([200, expect.stringMatching(/true/)]);
    const plain = await fetch(`http://${http}/health`);
    expect([plain.status, await plain.text()]).toEqual([403, expect.stringMatching(/requires TLS.*use https/)]);
  });

  test('publicMetrics serves /metrics without a client certificate, and nothing else', async () => {
    const { ca } = authority;
    const closed = (await startOne()).node.addresses.http;
    expect((await ask(`https://${closed}/metrics`, { ca }))[0]).toBe(403);
    const { http, etcd } = (await startOne({ publicMetrics: true })).node.addresses;
    expect(await ask(`https://${http}/metrics`, { ca })).toEqual([200, expect.stringContaining('quorate_core_')]);
    for (const path of ['/', '/status', '/cluster', '/metrics/status', '/status?/metrics'])
      expect([path, (await ask(`https://${http}${path}`, { ca }))[0]]).toEqual([path, 403]);
    expect((await ask(`https://${etcd}/metrics`, { ca }))[0]).toBe(403);
    expect((await fetch(`http://${http}/metrics`)).status).toBe(403);
  });

  test('Redis clients must present a certificate too', async () => {
    const [dataPort, redisPort] = (await freePorts(2)) as [number, number];
    await startOne({ dataPort, redisPort, dataKey: [makeSharedKey()] });
    const known = new Redis(redisPort, { tls: { ca: authority.ca, cert: client.cert, key: client.key } });
    expect(await known.set('a', '1')).toBe('OK');
    known.disconnect();
    const stranger = connectSecurely({ host: '127.0.0.1', port: redisPort, ca: authority.ca });
    const [received] = (await once(stranger, 'data')) as [Buffer];
    expect(String(received)).toMatch(/^-NOAUTH .* requires a client certificate/);
    stranger.destroy();
  });

  test('an unsuitable certificate is rejected with its name and the reason', async () => {
    const { node, port } = await startOne();
    const { http } = node.addresses as { http: string };
    const { ca } = authority;
    const place = mkdtempSync(join(directory, 'other-'));
    const others = new Authority(place);
    const status = (shown: Certificate) => ask(`https://${http}/status`, { ca, cert: shown.cert, key: shown.key });
    const old = authority.issue('late', HOSTS, { days: -1 });
    const saying = (pattern: RegExp) => [403, expect.stringMatching(pattern)];
    expect(await status(old)).toEqual(saying(/^the certificate of late has expired on .*local time is .*: renew it/));
    const stranger = others.issue('stranger', HOSTS);
    expect(await status(stranger)).toEqual(
      saying(/^the certificate of stranger was issued by CN=.*, which is not trusted/),
    );
    const forServers = authority.issue('server', HOSTS, { uses: 'serverAuth' });
    expect(await status(forServers)).toEqual(
      saying(/^the certificate of server is not valid for this purpose: .* clientAuth/),
    );

    const joining = (settings: Partial<StartNodeSettings>) => expect(start({ name: 'b', ...settings })).rejects;
    const [own] = (await freePorts(1)) as [number];
    const toJoin = { port: own, join: [`127.0.0.1:${port}`] };
    await joining({ ...toJoin, ...shown(old) }).toThrow(
      /^the certificate of late in .*late\.crt has expired on .*: renew it$/,
    );
    await joining({ ...toJoin, ...shown(client) }).toThrow(/somebody\.crt may not be used for serverAuth: a node/);
    // Neither side trusts the other, and the connecting side fails first.
    const foreign = { ...toJoin, tlsCa: others.caFile, ...shown(stranger), signal: AbortSignal.timeout(3000) };
    await joining(foreign).toThrow(
      /the certificate of 127\.0\.0\.1:\d+ was issued by CN=authority, which is not trusted/,
    );
  });

  test('every port names a rejected certificate and the reason', async () => {
    const { node, port } = await startOne();
    const { etcd } = node.addresses as { etcd: string };
    const others = new Authority(mkdtempSync(join(directory, 'doors-')));
    const shownBy = {
      late: authority.issue('late', HOSTS, { days: -1 }),
      stranger: others.issue('stranger', HOSTS),
      server: authority.issue('server', HOSTS, { uses: 'serverAuth' }),
    };
    const reasons = {
      late: /has expired on/,
      stranger: /was issued by CN=authority, which is not/,
      server: /clientAuth/,
    };
    const { ca, caFile } = authority;
    for (const [name, shown] of Object.entries(shownBy)) {
      const saying = new RegExp(`the certificate of ${name} .*${reasons[name as keyof typeof reasons].source}`);
      const options = { tls: { ...tls(shown), ca: caFile }, timeoutMs: 10_000 };
      await expect(connect(`127.0.0.1:${port}`, options), name).rejects.toMatchObject({
        code: 'not-trusted',
        message: expect.stringMatching(saying),
      });
      const files = ['--tls-ca', caFile, '--tls-cert', shown.certFile, '--tls-key', shown.keyFile];
      const typed = await quorate(['get', 'a', '--endpoints', `127.0.0.1:${port}`, ...files]);
      expect([typed.status, typed.err], name).toEqual([1, expect.stringMatching(saying)]);
      const asked = ask(`https://${etcd}/v3/kv/range`, { ca, cert: shown.cert, key: shown.key }, '{"key":"YQ=="}');
      expect(await asked, name).toEqual([403, expect.stringMatching(saying)]);
    }
    // The reverse case: a client that trusts another CA, or expects another server name.
    const trusting = { tls: { ...tls(client), ca: others.caFile }, timeoutMs: 10_000 };
    await expect(connect(`127.0.0.1:${port}`, trusting)).rejects.toThrow(
      /the certificate of 127.* was issued by CN=auth/,
    );
    const named = { tls: { ...tls(client), names: ['db.example'] }, timeoutMs: 10_000 };
    await expect(connect(`127.0.0.1:${port}`, named)).rejects.toThrow(
      /the certificate of 127.* and not for db\.example/,
    );
  }, 120_000);

  test('quorate etcd refuses to start with unusable client or peer certificates', async () => {
    const late = authority.issue('late-etcd', HOSTS, { days: -1 });
    const [clients, peers] = (await freePorts(2)) as [number, number];
    const place = (kind: 'client' | 'peer', { certFile, keyFile }: Certificate) => {
      const flag = kind === 'peer' ? 'peer-' : '';
      return [
        `--${flag}cert-file`,
        certFile,
        `--${flag}key-file`,
        keyFile,
        `--${flag}trusted-ca-file`,
        authority.caFile,
      ];
    };
    const start = (forClients: Certificate, forPeers: Certificate) => {
      const urls = [
        ...['--listen-client-urls', `https://127.0.0.1:${clients}`, '--listen-peer-urls', `https://127.0.0.1:${peers}`],
        ...['--initial-cluster', `a=https://127.0.0.1:${peers}`, '--name', 'a'],
      ];
      const files = [...place('client', forClients), ...place('peer', forPeers)];
      return quorate(['etcd', ...urls, ...files, '--data-dir', mkdtempSync(join(directory, 'etcd-'))]);
    };
    const refused = (pattern: RegExp) => ({ status: 2, err: expect.stringMatching(pattern) });
    expect(await start(late, own)).toMatchObject(refused(/the certificate of late-etcd in .* has expired/));
    expect(await start(own, late)).toMatchObject(refused(/the certificate of late-etcd in .* has expired/));
    expect(await start(client, own)).toMatchObject(refused(/the certificate of somebody in .* not be used by servers/));
    const mixed = { ...own, keyFile: client.keyFile };
    expect(await start(mixed, own)).toMatchObject(
      refused(/somebody\.key is not the key of the certificate in .*node\.crt/),
    );
  }, 120_000);

  test('three nodes elect a leader and replicate, each identified by its certificate', async () => {
    const ports = await freePorts(3);
    const initialCluster = Object.fromEntries(ports.map((port, i) => [`n${i}`, `127.0.0.1:${port}`]));
    const raft = { electionTimeoutMs: 1000, heartbeatIntervalMs: 100 };
    await Promise.all(ports.map((port, i) => start({ name: `n${i}`, port, initialCluster, ...raft })));
    await using native = await connect(Object.values(initialCluster), { tls: tls(client), timeoutMs: 30_000 });
    await native.put('a', '1');
    expect(new Set(running.map(({ status }) => status.raft.leader)).size).toBe(1);
    await expect(connect(Object.values(initialCluster), { tls: false })).rejects.toMatchObject({
      code: 'not-trusted',
      message: expect.stringMatching(/this server requires TLS: use https/),
    });
  });

  test('renewed certificates are used without a restart, and existing connections stay open', async () => {
    const place = join(directory, 'place');
    mkdirSync(place);
    const put = (certificate: Certificate): void => {
      copyFileSync(certificate.certFile, join(place, 'tls.crt'));
      copyFileSync(certificate.keyFile, join(place, 'tls.key'));
    };
    copyFileSync(authority.caFile, join(place, 'ca.crt'));
    put(own);
    const { port } = await startOne({ tls: place, tlsCa: undefined, tlsCert: undefined, tlsKey: undefined });
    await using before = await connect(`127.0.0.1:${port}`, { tls: tls(client) });
    const { server } = before;
    // Verify with a name that only the new certificate has.
    put(authority.issue('renewed', `${HOSTS},DNS:renewed.test`));
    for (;;) {
      const options = { tls: { ...tls(client), names: ['renewed.test'] } };
      const code = await connect(`127.0.0.1:${port}`, options).then(
        (found) => found.close(),
        (error) => error.code,
      );
      if (code === undefined) break;
      expect(code).toBe('not-trusted');
      await pause(200);
    }
    await before.put('a', '1');
    expect(before.server).toEqual(server);
  });
});

/** Sends an HTTPS request and resolves to `[status, body]`. */
function ask(url: string, tls: object, body?: string): Promise<[number | undefined, string]> {
  return new Promise((resolve, reject) => {
    const asked = request(url, { method: body === undefined ? 'GET' : 'POST', agent: false, ...tls }, (response) => {
      let text = '';
      response.setEncoding('utf8').on('data', (chunk) => {
        text += chunk;
      });
      response.on('end', () => resolve([response.statusCode, text]));
    });
    asked.on('error', reject);
    asked.end(body);
  });
}
