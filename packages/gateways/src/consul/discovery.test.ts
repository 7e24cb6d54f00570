import { readFileSync } from 'node:fs';
import { toBytes } from '@quorate/cluster/client';
import { encodeInstanceRecord, INSTANCE_LIMITS, serviceInstance } from '@quorate/patterns/discovery';
import type { OptAnswer, SrvAnswer, StringAnswer } from 'dns-packet';
import { describe, expect, test } from 'vitest';
import { ProbePolicy, type ProbePolicyOptions } from '../discovery/index.ts';
import { entriesOf, idsOf, type Reply, SimulatedCluster } from './cluster.fixture.ts';
import { runWithFaults } from './faults.fixture.ts';

const web = (ID: string, more: object = {}) => ({ Name: 'web', ID, Address: '10.0.0.5', Port: 80, ...more });
const tcp = (more: object = {}) => ({ Check: { TCP: '10.0.0.5:80', Interval: '1s', ...more } });
const ttl = (more: object = {}) => ({ Check: { TTL: '10s', Status: 'passing', ...more } });

/** Starts a blocking query, and returns the list to which its response is added. */
function watch(cluster: SimulatedCluster, path: string, index: number, node = 'a'): Reply[] {
  const replies: Reply[] = [];
  void cluster.send(`GET ${path}&index=${index}`, undefined, { node }).then((reply) => replies.push(reply));
  return replies;
}

async function put(cluster: SimulatedCluster, key: string, value: string, lease = 0): Promise<void> {
  const { core } = cluster.nodes.get('a')!;
  const request = { kind: 'put', key: toBytes(key), value: toBytes(value), lease } as const;
  await cluster.world.settle(cluster.world.node('a').call(() => core.write(request)));
}

async function compact(cluster: SimulatedCluster): Promise<void> {
  const { core } = cluster.nodes.get('a')!;
  const request = { kind: 'compact', revision: core.status.revision } as const;
  await cluster.world.settle(cluster.world.node('a').call(() => core.write(request)));
}

describe('blocking queries', () => {
  test('other services, heartbeats and identical registrations wake nobody, but the last removal does', async () => {
    const cluster = await SimulatedCluster.start();
    await cluster.register(web('w1', ttl()));
    const { index } = await cluster.ask('GET health/service/web');
    const replies = watch(cluster, 'health/service/web?', index);
    await cluster.register({ Name: 'other' });
    await cluster.register(web('w1', ttl({ Status: 'critical' })));
    await cluster.ask('PUT agent/check/pass/service:w1?note=fine');
    await cluster.run(1000);
    expect(replies).toEqual([]);
    await cluster.ask('PUT agent/service/deregister/w1');
    await cluster.run(10);
    expect(replies).toMatchObject([{ status: 200, text: '[]' }]);
    expect(replies[0]!.index).toBe(cluster.nodes.get('a')!.core.status.revision);
  });

  test('one change is serialised once, waiters are limited, and a disconnect frees its waiter', async () => {
    const cluster = await SimulatedCluster.start();
    const { index } = await cluster.ask('GET health/service/web');
    const path = `GET health/service/web?index=${index}`;
    let disconnect = (): void => {};
    void cluster.send(path, undefined, { onDisconnect: (listener) => (disconnect = listener) });
    const waiters = Array.from({ length: 99 }, () => cluster.send(path));
    expect((await cluster.ask(path)).status).toBe(429);
    disconnect();
    expect(cluster.metric('quorate_consul_blocking_queries')).toBe(99);
    await cluster.register(web('w1'));
    const replies = await cluster.world.settle(Promise.all(waiters));
    expect(idsOf(replies[0]!)).toEqual(['w1']);
    expect(new Set(replies.map(({ body }) => body)).size).toBe(1);
  });

  test('a flapping instance causes at most ten updates a second, and the last one arrives', async () => {
    const cluster = await SimulatedCluster.start();
    await cluster.register(web('w1', ttl()));
    const seen: Reply[] = [];
    const follow = (index: number): void =>
      void cluster.send(`GET health/service/web?passing&index=${index}`).then((reply) => {
        seen.push(reply);
        follow(reply.index);
      });
    follow(0);
    const startMs = cluster.world.nowMs;
    for (let i = 0; i <= 60; i++) await cluster.ask(`PUT agent/check/${i % 2 === 0 ? 'fail' : 'pass'}/service:w1`);
    const tookMs = cluster.world.nowMs - startMs;
    await cluster.run(200);
    expect(seen.length).toBeLessThanOrEqual(Math.min(30, 3 + tookMs / 100));
    expect(idsOf(seen.at(-1)!)).toEqual([]);
  });

  test('a client whose index stems from before a restore gets the next change, with a lower index', async () => {
    const cluster = await SimulatedCluster.start();
    const replies = [watch(cluster, 'health/service/web?stale', 5000), watch(cluster, 'kv/k?', 5000)];
    await cluster.run(1000);
    expect(replies).toEqual([[], []]);
    await cluster.register(web('w1'));
    await cluster.ask('PUT kv/k', 'v');
    await cluster.run(10);
    expect(replies.flat().map(({ status, index }) => [status, index < 5000])).toEqual(Array(2).fill([200, true]));
  });

  test('a lagging node does not take a client back in time, and an unloaded one returns errors', async () => {
    const cluster = await SimulatedCluster.start(3);
    cluster.world.net.partition(['c'], ['a', 'b']);
    await cluster.run(4000);
    await cluster.register(web('w1'));
    const { index } = await cluster.ask('GET health/service/web');
    const onC = (query: string) => cluster.ask(`GET health/service/web?${query}`, undefined, { node: 'c' });
    expect((await onC(`stale&index=${index}&wait=1s`)).status).toBe(500);
    cluster.world.node('c').kill();
    cluster.start('c');
    await cluster.run(1000);
    expect([(await onC('stale')).status, (await onC('')).status]).toEqual([500, 500]);
    expect(cluster.dig('web.service.consul', 'A', { node: 'c' }).rcode).toBe('SERVFAIL');
  });

  test('a query on a prefix of keys ignores other keys, and notices an earlier deletion', async () => {
    const cluster = await SimulatedCluster.start();
    for (const key of ['app/a', 'app/b']) await cluster.ask(`PUT kv/${key}`, 'v');
    const { index } = await cluster.ask('GET kv/app/?keys');
    await cluster.ask('PUT kv/other', 'v');
    expect((await cluster.ask(`GET kv/app/?keys&index=${index}&wait=1s`)).index).toBe(index);
    await cluster.ask('DELETE kv/app/b');
    const replies = watch(cluster, 'kv/app/?keys', index);
    await cluster.run(10);
    expect(replies).toMatchObject([{ text: '["app/a"]' }]);
  });

  test.each(['kv/app/?recurse', 'kv/app/a?', 'kv/app/missing?', 'session/list?', 'health/service/web?'])(
    'neither a compaction nor a write of the same value changes the index of %s',
    async (path) => {
      const cluster = await SimulatedCluster.start();
      await cluster.ask('PUT kv/app/a', 'v');
      const { index } = await cluster.ask(`GET ${path}`);
      const waiting = cluster.send(`GET ${path}&index=${index}&wait=5s`);
      for (const value of 'abc') await cluster.ask('PUT kv/other', value);
      await cluster.ask('PUT kv/app/a', 'v');
      await compact(cluster);
      const replies = [await cluster.world.settle(waiting), await cluster.ask(`GET ${path}&index=${index}&wait=1s`)];
      expect(replies.map((reply) => reply.index)).toEqual([index, index]);
    },
  );

  test.each(['a', 'b'])('a deletion that has been compacted still ends a query on node %s', async (node) => {
    const cluster = await SimulatedCluster.start(3);
    for (const key of ['app/a', 'app/b']) await cluster.ask(`PUT kv/${key}`, 'v');
    const { index } = await cluster.ask('GET kv/app/?keys');
    await cluster.ask('DELETE kv/app/b');
    await cluster.ask('PUT kv/other', 'v');
    await compact(cluster);
    const reply = await cluster.ask(`GET kv/app/?keys&index=${index}&wait=1s`, undefined, { node });
    expect([reply.text, reply.index > index]).toEqual(['["app/a"]', true]);
  });
});

describe('registrations', () => {
  test('any node deregisters for the client that registered, and not for another machine', async () => {
    const cluster = await SimulatedCluster.start(3);
    await cluster.register({ Name: 'web' }, { node: 'a', from: '10.0.0.1' });
    await cluster.register({ Name: 'web' }, { node: 'b', from: '10.0.0.2' });
    await cluster.register({ Name: 'web' }, { node: 'c', from: '10.0.0.2' });
    expect(cluster.dig('web.service.consul', 'A', { node: 'c' }).answers).toHaveLength(2);
    const deregister = async () =>
      (await cluster.ask('PUT agent/service/deregister/web', undefined, { node: 'b', from: '10.0.0.1' })).status;
    expect([await deregister(), await deregister()]).toEqual([200, 404]);
    await cluster.ask('PUT catalog/deregister', { Node: 'c', ServiceID: 'web' });
    expect(await cluster.passing('web')).toEqual([]);
  });

  test('check results and maintenance are stored for an instance at the size limit', async () => {
    const cluster = await SimulatedCluster.start();
    const Checks = [tcp().Check, ttl({ CheckID: 'beat' }).Check];
    const register = (padding: number) => {
      const Tags = [...Array(63).fill('t'.repeat(4096)), 'p'.repeat(padding)];
      return cluster.ask('PUT agent/service/register', web('w1', { Tags, Checks }));
    };
    const excessWith = async (padding: number) =>
      Number(/not (\d+)$/.exec((await register(padding)).text)![1]) - INSTANCE_LIMITS.json;
    // The size is validated first without the checks, and then with them.
    const withoutChecks = 4096 - (await excessWith(4096));
    expect((await register(withoutChecks - (await excessWith(withoutChecks)))).status).toBe(200);
    await cluster.run(3000);
    expect(await cluster.passing('web')).toEqual(['w1']);
    await cluster.ask('PUT agent/check/fail/beat?note=overloaded');
    await cluster.ask('PUT agent/service/maintenance/w1?enable=true&reason=upgrade');
    const { text } = await cluster.ask('GET health/checks/web');
    for (const output of ['found passing', 'overloaded', 'upgrade']) expect(text).toContain(output);
  });

  test('a registration with one invalid check stores nothing', async () => {
    const cluster = await SimulatedCluster.start();
    for (const check of [
      { TCP: '10.0.0.6:80', Interval: '1s' },
      { HTTP: 'http://localhost/', Interval: '1s' },
      { HTTP: 'file:///x', Interval: '1s' },
      { HTTP: 'http://10.0.0.5/', Interval: '1s', Method: 'CONNECT' },
      { HTTP: 'http://10.0.0.5/', Interval: '1s', Header: { a: ['b\r\nc: d'] } },
      { HTTP: 'http://10.0.0.5/', Interval: '1s', Header: { 'Content-Length': ['0'] } },
      { Args: ['true'], Interval: '1s' },
    ]) {
      const { status } = await cluster.ask('PUT agent/service/register', web('w1', { Checks: [{ TTL: '1s' }, check] }));
      expect(status, JSON.stringify(check)).toBe(400);
    }
    expect(cluster.nodes.get('a')!.core.status.revision).toBe(1);
  });

  test('a leased instance becomes critical when its lease expires', async () => {
    const cluster = await SimulatedCluster.start();
    const { core } = cluster.nodes.get('a')!;
    const lease = await cluster.world.settle(
      cluster.world.node('a').call(() => core.grantLease({ id: 0, ttlSeconds: 4 })),
    );
    const instance = serviceInstance({ service: 'web', id: 'm', address: '10.0.0.9', port: 80 });
    await put(cluster, 'quorate/lock/instances%2Fweb%2Fvalue%2Fm/1', '', lease.id);
    await put(cluster, 'quorate/record/instances/web/value/m', encodeInstanceRecord({ instance, ttlMs: 4000 }));
    await cluster.run(3000);
    expect(await cluster.passing('web')).toEqual(['m']);
    await cluster.run(1600);
    expect(await cluster.passing('web')).toEqual([]);
  });

  test('the stored sample of version 1 opens, and its checks run', async () => {
    const cluster = await SimulatedCluster.start();
    const sample = JSON.parse(readFileSync(new URL('testdata/keys-v1.json', import.meta.url), 'utf8'));
    for (const [key, value] of Object.entries(sample))
      await put(cluster, key, typeof value === 'string' ? value : JSON.stringify(value));
    await cluster.run(2000);
    expect(await cluster.passing('web')).toEqual(['w1']);
    expect(cluster.probes[0]?.definition).toMatchObject({ kind: 'http', path: '/health' });
    expect(JSON.parse((await cluster.ask('GET kv/flagged')).text)).toMatchObject([{ Flags: 42, Value: 'aGk=' }]);
  });
});

describe('health checks', () => {
  test('an instance starts critical, follows its thresholds, and is deregistered only on request', async () => {
    const cluster = await SimulatedCluster.start();
    await cluster.register(web('stays', tcp({ FailuresBeforeCritical: 4, Timeout: '1500ms' })));
    await cluster.register(web('leaves', tcp({ Timeout: '500ms', DeregisterCriticalServiceAfter: '1s' })));
    expect(await cluster.passing('web')).toEqual([]);
    await cluster.run(2000);
    expect(await cluster.passing('web')).toEqual(['leaves', 'stays']);
    cluster.health.set('10.0.0.5', 'silent');
    await cluster.run(2000);
    expect(await cluster.passing('web')).toEqual(['stays']);
    await cluster.run(55_000);
    expect(idsOf(await cluster.ask('GET health/service/web'))).toEqual(['leaves', 'stays']);
    await cluster.run(7000);
    expect(entriesOf(await cluster.ask('GET health/service/web'))).toMatchObject([
      { Service: { ID: 'stays' }, Checks: [{}, { Status: 'critical', Output: 'no response within 1500 ms' }] },
    ]);
  });

  test("a checker's death neither condemns instances nor leaves them unchecked", async () => {
    const cluster = await SimulatedCluster.start(3);
    await cluster.register(web('w1', tcp()));
    await cluster.run(2000);
    const [checker] = cluster.checkers;
    const node = cluster.names.find((name) => name !== checker)!;
    const { index } = await cluster.ask('GET health/service/web', undefined, { node });
    const replies = watch(cluster, 'health/service/web?stale&passing', index, node);
    cluster.world.node(checker!).kill();
    await cluster.run(12_000);
    expect(replies).toEqual([]);
    cluster.health.set('10.0.0.5', 'critical');
    await cluster.run(1500);
    expect(replies).toMatchObject([{ text: '[]' }]);
  });

  test('after an outage, a TTL gets its full time again', async () => {
    const cluster = await SimulatedCluster.start(3);
    await cluster.register(web('w1', ttl()));
    await cluster.run(2000);
    const others = cluster.names.filter((name) => name !== cluster.checkers[0]);
    for (const name of others) cluster.world.node(name).pause(15_000);
    await cluster.run(15_000 + 9000);
    expect(await cluster.passing('web')).toEqual(['w1']);
    await cluster.run(8000);
    expect(await cluster.passing('web')).toEqual([]);
  });

  test('a name is resolved for every probe, and is not probed once it leaves the allowed networks', async () => {
    const cluster = await SimulatedCluster.start();
    cluster.hosts.set('web.example', ['10.0.0.7']);
    await cluster.register(web('w1', { Address: 'web.example', ...tcp({ TCP: 'web.example:80' }) }));
    await cluster.run(2000);
    expect(await cluster.passing('web')).toEqual(['w1']);
    cluster.hosts.set('web.example', ['169.254.0.9']);
    await cluster.run(2000);
    expect(await cluster.passing('web')).toEqual([]);
    expect(new Set(cluster.probes.map(({ ip }) => ip))).toEqual(new Set(['10.0.0.7']));
  });

  test('the policy refuses link-local addresses, loopback, other networks and the ports of the cluster', async () => {
    const member = { id: 2, name: 'b', peerAddress: 'b.example:7420', clientUrls: ['http://b.example:2379'] };
    const allows = async (host: string, port: number, more: Partial<ProbePolicyOptions> = {}) => {
      const policy = new ProbePolicy({
        ...{ host: '0.0.0.0', networks: ['0.0.0.0/0', '::/0'], ownPorts: [7410, 7416], ownAddresses: ['10.0.0.1'] },
        ...{ members: () => [member], resolve: async () => ['10.0.0.2'], ...more },
      });
      return (await policy.targetOf(host, port)).kind === 'allowed';
    };
    const never = ['169.254.0.9', '::ffff:169.254.0.9', '::ffff:a9fe:9', '64:ff9b::a9fe:9', 'fe80::1', '0.0.0.0', '::'];
    for (const host of [...never, '224.0.0.1', '127.0.0.2', '::1']) expect(await allows(host, 80), host).toBe(false);
    for (const port of [7420, 7426, 7416, 2379]) expect(await allows('10.0.0.2', port), `${port}`).toBe(false);
    expect([await allows('10.0.0.1', 7416), await allows('10.0.0.3', 7416)]).toEqual([false, true]);
    expect(await allows('10.0.0.3::', 80, { resolve: async () => [] })).toBe(false);
    expect(await allows('10.0.0.3', 80, { networks: [] })).toBe(false);
    expect(await allows('10.1.0.3', 80, { networks: ['10.0.0.0/16'] })).toBe(false);
    const local = { host: '127.0.0.1', networks: [] };
    const targets = [allows('127.0.0.1', 80, local), allows('127.0.0.9', 7416, local), allows('10.0.0.3', 80, local)];
    expect(await Promise.all(targets)).toEqual([true, false, false]);
  });
});

describe('nodes', () => {
  test.each([
    ['maintenance', 'agent/maintenance?enable=true', 'agent/maintenance?enable=false'],
    ['a critical check', 'agent/check/fail/disk', 'agent/check/pass/disk'],
  ])("%s takes only that node's instances out of health queries and DNS", async (_, down, up) => {
    const cluster = await SimulatedCluster.start(3);
    await cluster.register(web('w1'));
    await cluster.register(web('w2', { Address: '10.0.0.6' }), { node: 'b', from: '10.0.0.2' });
    await cluster.ask('PUT agent/check/register', { Name: 'disk', TTL: '1h', Status: 'passing' });
    const replies = watch(cluster, 'health/service/web?passing', (await cluster.ask('GET health/service/web')).index);
    const found = async () => {
      await cluster.run(500);
      return [await cluster.passing('web', 'c'), cluster.dig('web.service.consul', 'A', { node: 'c' }).answers.length];
    };
    await cluster.ask(`PUT ${down}`);
    await cluster.register(web('w3', { Address: '10.0.0.7' }));
    expect([await found(), replies.map(idsOf)]).toEqual([[['w2'], 1], [['w2']]]);
    await cluster.ask(`PUT ${up}`);
    expect(await found()).toEqual([['w1', 'w3', 'w2'], 3]);
    expect((await cluster.ask('GET catalog/services')).text).toBe('{"web":[]}');
  });

  test("a node's TTL expires, and the removal of its last check restores its instances", async () => {
    const cluster = await SimulatedCluster.start();
    await cluster.register(web('w1'));
    await cluster.ask('PUT agent/check/register', { Name: 'beat', TTL: '2s', Status: 'passing' });
    await cluster.run(4000);
    expect(entriesOf(await cluster.ask('GET health/service/web'))).toMatchObject([
      { Checks: [{ CheckID: 'serfHealth' }, { CheckID: 'beat', ServiceID: '', Output: 'TTL expired' }] },
    ]);
    await cluster.ask('PUT agent/check/deregister/beat');
    await cluster.run(500);
    expect([await cluster.passing('web'), cluster.checkers]).toEqual([['w1'], []]);
  });
});

describe('DNS', () => {
  test("names follow Consul's forms, and never lead to a critical instance", async () => {
    const cluster = await SimulatedCluster.start();
    await cluster.register(web('w1', { Tags: ['v1.2'], Weights: { Passing: 7, Warning: 1 } }));
    await cluster.register(web('w2', { Address: 'fd00::6', Port: 81 }));
    await cluster.register(web('w3', { Address: '10.0.0.7', Tags: ['primary'], ...ttl({ Status: 'critical' }) }));
    await cluster.register({ Name: 'db', Address: 'db.example', Port: 5432 });
    await cluster.run(10);
    const data = (name: string, type: 'A' | 'AAAA' | 'SRV' | 'PTR') =>
      cluster.dig(name, type).answers.map((record) => (record as StringAnswer).data);
    for (const name of ['web.service', 'V1.2.Web.service.DC1', '0a000005.addr.dc1'])
      expect(cluster.dig(`${name}.consul`, 'A').answers).toMatchObject([{ name: `${name}.consul`, data: '10.0.0.5' }]);
    expect(data('web.service.consul', 'AAAA')).toEqual(['fd00::6']);
    const target = '0a000005.addr.dc1.consul';
    expect(data('v1.2.web.service.consul', 'SRV')).toEqual([{ priority: 1, weight: 7, port: 80, target }]);
    for (const name of ['_web._tcp.service.consul', '_web._tcp.consul']) expect(data(name, 'SRV')).toHaveLength(2);
    expect(cluster.dig('db.service.consul', 'A').answers).toMatchObject([{ type: 'CNAME', data: 'db.example' }]);
    expect(data('db.service.consul', 'SRV')).toMatchObject([{ target: 'db.example' }]);
    const noData = { rcode: 'NOERROR', answers: [], authorities: [{ type: 'SOA', ttl: 0 }] };
    for (const name of ['primary.web.service.consul', 'service.consul'])
      expect(cluster.dig(name, 'A')).toMatchObject(noData);
    for (const name of ['none.service.consul', 'web.service.dc2.consul'])
      expect(cluster.dig(name, 'A').rcode).toBe('NXDOMAIN');
    expect(cluster.dig('example.org', 'A')).toMatchObject({ rcode: 'REFUSED', flag_ra: false, answers: [] });
  });

  test('a large answer is truncated over UDP and complete over TCP, and bad messages are refused', async () => {
    const cluster = await SimulatedCluster.start();
    for (let i = 0; i < 40; i++) await cluster.register(web(`w${i}`, { Address: `10.0.1.${i}` }));
    await cluster.run(10);
    const edns = (ednsVersion: number) => ({
      more: { additionals: [{ type: 'OPT', name: '.', udpPayloadSize: 4096, ednsVersion } as OptAnswer] },
    });
    const name = 'web.service.consul';
    const [plain, large] = [cluster.dig(name, 'A'), cluster.dig(name, 'A', edns(0))];
    expect([plain, large].map(({ flag_tc, answers }) => [flag_tc, answers.length])).toEqual([
      [true, 29],
      [false, 40],
    ]);
    const { answers, additionals } = cluster.dig(name, 'SRV', { tcp: true });
    expect(answers).toHaveLength(40);
    expect(additionals.map((record) => record.name)).toEqual(
      answers.map((record) => (record as SrvAnswer).data.target),
    );
    expect(cluster.dig(name, 'A', edns(1)).additionals).toMatchObject([{ extendedRcode: 1 }]);
    expect(cluster.dig(name, 'A', { more: { questions: [] } }).rcode).toBe('FORMERR');
    expect(cluster.dig(name, 'A', { more: { flags: 5 << 11 } }).rcode).toBe('NOTIMP');
    const { dns } = cluster.nodes.get('a')!;
    for (const ignored of [Buffer.alloc(5), Buffer.alloc(40, 0x80)])
      expect(dns.respond(ignored, 'udp')).toBeUndefined();
  });
});

test.each([1n, 2n])('seed %s: the registry and its health checks stay correct under faults', async (seed) => {
  const { violations, reads } = await runWithFaults(seed);
  expect(violations).toEqual([]);
  expect(reads).toBeGreaterThan(0);
});
