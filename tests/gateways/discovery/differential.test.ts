/** Sends the same requests to Quorate and to a Consul agent on loopback, and compares the responses. */
import { Resolver } from 'node:dns/promises';
import { describe, expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../free-ports.ts';
import { ConsulServer, consulProgram } from '../../servers/consul-server.fixture.ts';
import { Api, eventually, HOST, startDiscoveryNode } from './node.fixture.ts';

const path = consulProgram();

const WEB = { Name: 'Web', ID: 'w/1', Address: '127.0.0.5', Port: 80, Tags: ['a', 'v1.2'], Meta: { k: 'v' } };
const READS = [
  ...['agent/services', 'agent/checks', 'catalog/services', 'catalog/nodes', 'catalog/node/one', 'catalog/node/none'],
  ...['catalog/service/web', 'catalog/service/none', 'catalog/service/web?tag=a&tag=b', 'catalog/datacenters'],
  ...['health/service/WEB', 'health/service/web?passing', 'health/service/web?passing=false&stale', 'health/node/one'],
  ...['health/service/web?tag=A&consistent', 'health/service/web?node-meta=a:b', 'health/checks/web'],
  ...['health/state/any', 'health/state/critical', 'health/service/db'],
].map((path) => [`GET ${path}`] as const);
const KV_READS = ['kv/a/b', 'kv/a/b?raw', 'kv/a?recurse', 'kv/?keys', 'kv/a/?keys&separator=/', 'kv/none?keys'].map(
  (path) => [`GET ${path}`] as const,
);

const SCRIPT: readonly (readonly [line: string, body?: unknown])[] = [
  ['PUT agent/service/register', { ...WEB, Check: { TTL: '1h', Notes: 'n' }, Weights: { Passing: 3, Warning: 2 } }],
  ['PUT agent/service/register', { name: 'Web', id: 'w2', address: '127.0.0.6', port: 81, check: null }],
  ['PUT agent/service/register', { Name: 'db', Checks: [{ TTL: '1h' }, { TTL: '2h', Status: 'passing' }] }],
  ...READS,
  ['PUT agent/check/warn/service:w/1?note=slow'],
  ['PUT agent/check/update/service:db:1', { Status: 'passing', Output: 'up' }],
  ['PUT agent/service/maintenance/w2?enable=true&reason=repair'],
  ['PUT agent/check/register', { Name: 'extra', ServiceID: 'db', TTL: '1h' }],
  ...READS,
  ['PUT agent/service/register', { ...WEB, Check: { TTL: '1h', Notes: 'n' } }],
  ['PUT agent/service/maintenance/w2?enable=false'],
  ['PUT agent/check/deregister/extra'],
  ['PUT agent/service/deregister/db'],
  ...READS,
  ...['stale&consistent', 'index=x', 'wait=x', 'passing=x', 'dc=other'].map(
    (q) => [`GET health/service/web?${q}`] as const,
  ),
  ['GET agent/service/register'],
  ['GET health/service/'],
  ['PUT agent/service/maintenance/w2'],
  ['PUT agent/service/maintenance/none?enable=true'],
  ...[{}, '{', { Name: 'x', Unknown: 1 }, { Name: 'x', Port: 'x' }, { Name: 'x', Address: '0.0.0.0' }].map(
    (body) => ['PUT agent/service/register', body] as const,
  ),
  ...KV_READS,
  ['PUT kv/a/b?flags=18446744073709551615', 'one'],
  ['PUT kv/a/c/d', ''],
  ['PUT kv/a/b?cas=0', 'two'],
  ['PUT kv/e?cas=0', 'three'],
  ['DELETE kv/e?cas=1'],
  ['PUT kv/', 'x'],
  ...KV_READS,
  ['DELETE kv/a?recurse'],
  ...KV_READS,
  ['PUT agent/check/register', { Name: 'disk', TTL: '1h', Notes: 'n' }],
  ['PUT agent/maintenance?enable=true'],
  ...READS,
  ['PUT agent/maintenance?enable=false'],
  ['PUT agent/check/warn/disk?note=full'],
  ...READS,
  ['PUT agent/check/pass/disk'],
  ...READS,
  // `$1` and `$2` stand for the ids of these sessions.
  ['PUT session/create', { Name: 'first', TTL: '1h', LockDelay: '1m' }],
  ['PUT session/create', { Behavior: 'delete', LockDelay: 0, NodeChecks: ['serfHealth', 'disk'] }],
  ...[{ Node: 'none' }, { Checks: ['none'] }].map((body) => ['PUT session/create', body] as const),
  ...[
    ...['GET session/list', 'GET session/node/one', 'GET session/node/none', 'GET session/info/$1'],
    ...[
      'PUT session/renew/$1',
      'PUT kv/l?acquire=$1&flags=1',
      'PUT kv/l?acquire=$1',
      'PUT kv/l?acquire=$2',
      'GET kv/l',
    ],
    ...['PUT kv/l?release=$2', 'PUT kv/l?release=$1', 'PUT kv/l?release=$1', 'GET kv/l', 'PUT kv/l?acquire=$1&cas=0'],
    ...['PUT kv/l?acquire=$1', 'PUT kv/m?acquire=$2', 'GET kv/?recurse', 'PUT session/destroy/$1', 'GET kv/l'],
    ...['PUT session/destroy/$1', 'GET session/info/$1', 'PUT session/renew/$1', 'PUT kv/n?acquire=$1'],
    ...['PUT kv/l?acquire=$2', 'PUT kv/m?release=$1', 'PUT session/destroy/$2', 'GET kv/m', 'GET session/list'],
  ].map((line) => [line, line.startsWith('PUT kv') ? 'v' : undefined] as const),
];

/** Removes what legitimately differs: revisions, node ids, the order of lists, and Consul's entry for itself. */
function normal(value: unknown): unknown {
  if (Array.isArray(value)) {
    const items = value.filter((item) => item?.ServiceName !== 'consul').map(normal);
    return items.sort((a, b) => JSON.stringify(a).localeCompare(JSON.stringify(b)));
  }
  if (typeof value === 'string') return value.replace(/^[\da-f-]{36}$/, 'a UUID');
  if (typeof value !== 'object' || value === null) return value;
  const entries = Object.entries(value).filter(([name]) => !['consul', 'CreateIndex', 'ModifyIndex'].includes(name));
  // Consul writes empty metadata as null or as {}, depending on the endpoint.
  return Object.fromEntries(
    entries.sort().map(([name, each]) => [name, normal(each ?? (/Meta$/.test(name) ? {} : each))]),
  );
}

async function outcome(api: Api, sessions: string[], line: string, body: unknown): Promise<unknown> {
  const { status, headers, text } = await api.send(
    line.replace(/\$(\d)/, (_, at) => sessions[at - 1]!),
    body,
  );
  if (status !== 200) return { status };
  if (line === 'PUT session/create') sessions.push(JSON.parse(text).ID);
  const isJson = headers.get('content-type') === 'application/json';
  return {
    status,
    hasIndex: Number(headers.get('x-consul-index')) > 0,
    body: isJson ? normal(JSON.parse(text)) : text,
  };
}

async function dnsOutcome(resolver: Resolver, name: string, type: 'A' | 'AAAA' | 'SRV'): Promise<unknown> {
  return resolver.resolve(`${name}.consul`, type).then(normal, ({ code }) => code);
}

describe.skipIf(path === undefined)('Consul and Quorate', () => {
  test('give the same responses over HTTP and DNS', async () => {
    const [http, server, serf_lan, dns] = (await freePorts(4)) as [number, number, number, number];
    const ports = { http, server, serf_lan, dns, serf_wan: -1, grpc: -1 };
    const consul = await ConsulServer.start(path!, { ports }, http);
    onTestFinished(() => consul.stop());
    const theirs = { api: new Api(http), resolver: new Resolver() };
    theirs.resolver.setServers([`${HOST}:${dns}`]);
    const ours = await startDiscoveryNode();
    const [ourSessions, theirSessions] = [[], []];
    for (const [line, body] of SCRIPT) {
      const compare = async () =>
        expect(await outcome(ours.api, ourSessions, line, body), line).toEqual(
          await outcome(theirs.api, theirSessions, line, body),
        );
      // A Consul agent updates the catalog in the background, and Quorate does so with the instances of a node.
      await (line.startsWith('GET') ? eventually(compare) : compare());
    }
    const names = ['web.service', 'v1.2.WEB.service.dc1', 'none.service', '7f000005.addr.dc1', 'one.node'];
    const questions = [
      ...names.map((name) => [name, 'A'] as const),
      ...['web.service', '_web._tcp.service', '_web._a.service'].map((name) => [name, 'SRV'] as const),
      ['web.service', 'AAAA'] as const,
    ];
    for (const [name, type] of questions)
      await eventually(async () =>
        expect(await dnsOutcome(ours.resolver, name, type), name).toEqual(
          await dnsOutcome(theirs.resolver, name, type),
        ),
      );
  });
});
