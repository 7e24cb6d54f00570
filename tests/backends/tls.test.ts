import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { createServer } from 'node:tls';
import { type Coordinator, openBackend } from '@quorate/engines';
import { etcd } from '@quorate/engines/etcd';
import { postgres } from '@quorate/engines/postgres';
import { redis } from '@quorate/engines/redis';
import { zookeeper } from '@quorate/engines/zookeeper';
import { Redis } from 'ioredis';
import pg from 'pg';
import { createClient } from 'redis';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { quorate } from '../chaos/quorate-command.ts';
import { freePorts } from '../free-ports.ts';
import { Authority, type Certificate } from '../servers/certificates.fixture.ts';
import { Member } from '../servers/clusters.fixture.ts';
import { type OwnServer, program } from '../servers/own-server.fixture.ts';
import { PostgresServer, postgresPrograms, unprivileged } from '../servers/postgres-server.fixture.ts';
import { RedisServer, redisPrograms } from '../servers/redis-server.fixture.ts';
import { zookeeperClasses } from '../servers/zookeeper-server.fixture.ts';
import { applicationWith } from './applications/application.fixture.ts';

const etcdPath = program('etcd');
const classes = zookeeperClasses();
const [programs, [redisPath]] = [postgresPrograms(), redisPrograms()];
const missing = { etcd: etcdPath, zookeeper: classes, postgresql: programs, 'redis-server': redisPath };
for (const [name, path] of Object.entries(missing)) if (path === undefined) console.log(`skipped: ${name} of Debian`);

describe('over TLS', () => {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-tls-'));
  let authority: Authority;
  let server: Certificate;
  let client: Certificate;
  beforeAll(() => {
    authority = new Authority(directory);
    server = authority.issue('server', 'IP:127.0.0.1,DNS:engine.test');
    client = authority.issue('client', 'DNS:client.test');
  });
  afterAll(() => rmSync(directory, { recursive: true }));

  let started: OwnServer[] = [];
  afterEach(async () => {
    await Promise.all(started.map((each) => each.stop()));
    started = [];
  });
  const locked = (shared: Coordinator<never>): Promise<string> => shared.lock('x').run(() => 'done');
  /** Waits until the server accepts connections. */
  async function ready(shared: Coordinator<never>): Promise<void> {
    for (;;) {
      const code = await shared.backend.records.get('x').then(
        () => undefined,
        (error) => error.code,
      );
      if (code === undefined) return;
      expect(code).toBe('unavailable');
      await pause(50);
    }
  }

  async function expectListed(engine: string, cwd?: string): Promise<void> {
    const flags = ['--tls-ca', authority.caFile, '--tls-cert', client.certFile, '--tls-key', client.keyFile];
    const ended = await quorate(['locks', '--timeout', '30', '--engine', engine, ...flags], { ...(cwd && { cwd }) });
    expect(ended).toMatchObject({ status: 0, err: '', out: expect.stringContaining('TOKEN') });
  }

  /** Checks the error for each kind of misconfigured client. */
  async function expectRejections(name: string, open: (tls?: object) => Coordinator<never>): Promise<void> {
    const { ca } = authority;
    const own = { cert: client.cert, key: client.key };
    await ready(open({ ca, ...own }));
    expect(await locked(open({ ca, ...own }))).toBe('done');
    expect(await locked(open({ ca, ...own, servername: 'engine.test' }))).toBe('done');
    await expect(locked(open(own))).rejects.toMatchObject({
      code: 'refused',
      message: expect.stringMatching(
        new RegExp(`^${name}: the certificate of 127.0.0.1:\\d+ was not issued by a trusted CA: .* tls.ca$`),
      ),
    });
    await expect(locked(open({ ca, ...own, servername: 'other.test' }))).rejects.toThrow(
      /is for IP Address:127\.0\.0\.1, DNS:engine\.test: .* tls\.servername$/,
    );
  }

  test.skipIf(etcdPath === undefined)(
    'etcd presents a certificate and requires one, and errors explain what is wrong',
    async () => {
      const { member, port } = await Member.place(etcdPath!);
      started.push(member);
      const url = `https://127.0.0.1:${port}`;
      const peer = `http://127.0.0.1:${(await freePorts(1))[0]}`;
      const flags = (shown: Certificate): string[] => [
        ...['--data-dir', 'data', '--name', 'one', '--initial-cluster', `one=${peer}`, '--log-level', 'error'],
        ...['--listen-client-urls', url, '--advertise-client-urls', url],
        ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer],
        ...['--cert-file', shown.certFile, '--key-file', shown.keyFile],
        ...['--client-cert-auth', '--trusted-ca-file', authority.caFile],
      ];
      member.set(etcdPath!, flags(server));
      member.begin();
      const open = (tls?: object): Coordinator => etcd({ endpoints: [url], ...(tls && { tls }) });
      await expectRejections('etcd', open);
      await expect(locked(open({ ca: authority.ca }))).rejects.toThrow(
        /requires a client certificate .* set or renew tls\.cert and tls\.key$/,
      );
      await expect(locked(open({ ca: authority.ca, cert: client.cert, key: server.key }))).rejects.toThrow(
        'does not match',
      );
      await expectListed(`etcd://127.0.0.1:${port}`);
      const misnamed = ['--tls-ca', authority.caFile, '--tls-names', 'other.test'];
      expect((await quorate(['locks', '--engine', `etcd://127.0.0.1:${port}`, ...misnamed])).err).toContain(
        'or set --tls-names',
      );
      const untrusting = await quorate(['locks', '--engine', `etcds://127.0.0.1:${port}`]);
      expect(untrusting).toMatchObject({ status: 1, err: expect.stringContaining('pass its CA as --tls-ca') });

      await member.kill();
      member.set(etcdPath!, flags(authority.issue('old', 'IP:127.0.0.1', { days: -1 })));
      member.begin();
      const { ca } = authority;
      const shared = open({ ca, cert: client.cert, key: client.key });
      const reported = (): Promise<string> => shared.backend.records.get('x').then(String, (error) => error.message);
      while (!(await reported()).includes('has expired: renew it')) await pause(50);
    },
  );

  test.skipIf(classes === undefined)('ZooKeeper presents a certificate, and errors explain what is wrong', async () => {
    const { member, port, directory: own } = await Member.place('zookeeper');
    started.push(member);
    const [pem, trusted] = [join(own, 'server.pem'), join(own, 'ca.pem')];
    writeFileSync(pem, Buffer.concat([server.key, server.cert]));
    writeFileSync(trusted, authority.ca);
    const settings = {
      ...{
        dataDir: join(own, 'data'),
        secureClientPort: port,
        secureClientPortAddress: '127.0.0.1',
        tickTime: 500,
        maxSessionTimeout: 120_000,
      },
      ...{ 'ssl.keyStore.location': pem, 'ssl.trustStore.location': trusted, 'admin.enableServer': false },
      serverCnxnFactory: 'org.apache.zookeeper.server.NettyServerCnxnFactory',
    };
    const lines = Object.entries(settings).map(([name, value]) => `${name}=${value}\n`);
    writeFileSync(join(own, 'zoo.cfg'), lines.join(''));
    const main = 'org.apache.zookeeper.server.quorum.QuorumPeerMain';
    member.set(program('java')!, ['-Xmx256m', '-cp', classes!, main, 'zoo.cfg']);
    member.begin();
    await expectRejections('ZooKeeper', (tls = {}) =>
      zookeeper({ endpoints: [`127.0.0.1:${port}`], ttlMinMs: 1000, tls }),
    );
    await expectListed(`zookeeper://127.0.0.1:${port}`);
    const { cert, key } = client;
    const untrusting = createServer({ cert, key }).listen(0, '127.0.0.1');
    onTestFinished(() => void untrusting.close());
    await once(untrusting, 'listening');
    const endpoints = [(untrusting.address() as AddressInfo).port, port].map((each) => `127.0.0.1:${each}`);
    expect(await locked(zookeeper({ endpoints, ttlMinMs: 1000, tls: { ca: authority.ca, cert, key } }))).toBe('done');
  });

  test.skipIf(programs === undefined)("PostgreSQL through the application's client", async () => {
    for (const path of [directory, server.keyFile]) unprivileged(path);
    const files = [`ssl_cert_file=${server.certFile}`, `ssl_key_file=${server.keyFile}`];
    const place = await PostgresServer.start(programs!, ['ssl=on', ...files]);
    started.push(place);
    const open = (ssl: object): pg.Pool => new pg.Pool({ host: place.host, port: place.port, user: 'postgres', ssl });
    const [pool, untrusting] = [open({ ca: authority.ca.toString() }), open({})];
    const shared = postgres(pool);
    await shared.prepare();
    expect(await shared.lock('x').run(() => 'done')).toBe('done');
    const refusal = { code: 'refused', message: expect.stringContaining('pass its CA as ssl.ca') };
    await expect(postgres(untrusting).backend.records.get('x')).rejects.toMatchObject(refusal);
    for (const each of [pool, untrusting]) await each.end();
    const url = `postgres://postgres@${place.host}:${place.port}/postgres`;
    for (const query of ['sslmode=no-verify', `sslmode=verify-ca&sslrootcert=${authority.caFile}`])
      await (await openBackend(`${url}?${query}`)).close();
    await expect(openBackend(`${url}?sslrootcert=system`)).rejects.toMatchObject({
      code: 'refused',
      message: expect.stringContaining('pass its CA as sslrootcert=FILE'),
    });
  });

  test.skipIf(redisPath === undefined)("Redis through the application's client", async () => {
    const [port] = (await freePorts(1)) as [number];
    const files = ['--tls-cert-file', server.certFile, '--tls-key-file', server.keyFile];
    const more = ['--tls-ca-cert-file', authority.caFile, '--tls-auth-clients', 'no'];
    const place = await RedisServer.start(redisPath!, '--tls-port', String(port), ...files, ...more);
    started.push(place);
    const own = new Redis({ port, host: place.host, tls: { ca: authority.ca } });
    expect(
      await redis(own)
        .lock('x')
        .run(() => 'done'),
    ).toBe('done');
    own.disconnect();
    const url = `rediss://${place.host}:${port}`;
    await (await openBackend(`${url}?ssl_ca_certs=${authority.caFile}`)).close();
    await expect(openBackend(url)).rejects.toMatchObject({ code: 'refused', reason: 'tls' });
    await place.ask('config', 'set', 'tls-auth-clients', 'yes');
    for (const name of ['ioredis', 'redis'])
      await expectListed(`redis://${place.host}:${port}`, await applicationWith(name));
    await place.ask('config', 'set', 'tls-auth-clients', 'no');
    // Both clients keep reconnecting, and report the cause only to error listeners.
    const untrustingClients = [
      new Redis({ port, host: place.host, tls: {} }),
      createClient({ socket: { port, host: place.host, tls: true } }),
    ];
    for (const untrusting of untrustingClients) {
      untrusting.on('error', () => {});
      const connecting = untrusting instanceof Redis ? undefined : untrusting.connect();
      connecting?.catch(() => {});
      await expect(locked(redis(untrusting))).rejects.toMatchObject({
        code: 'refused',
        message: `Redis: the certificate of ${place.host}:${port} was not issued by a trusted CA: pass its CA as tls.ca`,
      });
      if (untrusting instanceof Redis) untrusting.disconnect();
      else untrusting.destroy();
    }
  });
});
