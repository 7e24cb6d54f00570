import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ETCD_VERSION } from '@quorate/gateways/etcd';
import { historyLimits } from 'quorate/internal/config/auto-compaction';
import { settingKeys, settingTable } from 'quorate/internal/config/setting-table';
import { settingsOf } from 'quorate/internal/config/settings';
import { afterAll, describe, expect, test } from 'vitest';
import { serveCommand } from '../commands/server/serve-command.ts';
import { flagName, loadSettings, variableName } from './load-settings.ts';

const directory = mkdtempSync(join(tmpdir(), 'quorate-settings-'));
afterAll(() => rmSync(directory, { recursive: true }));
const fileWith = (text: string): string => {
  const path = join(directory, `node-${Math.floor(Math.random() * 1e9)}.json`);
  writeFileSync(path, text);
  return path;
};
const least = { name: 'n1', dataDir: '/data/n1', initialCluster: 'n1=127.0.0.1:7410' };
const load = (flags: Record<string, unknown>, environment: Record<string, string> = {}, file?: string) =>
  loadSettings({ flags: { ...least, ...flags }, environment, file });

describe('the sources of a setting', () => {
  test('precedence is flag, variable, file, default', () => {
    const file = fileWith('{"port": 1, "httpPort": 1, "etcdPort": 1}');
    const settings = load({ port: '3' }, { QUORATE_PORT: '2', QUORATE_HTTP_PORT: '2' }, file);
    expect([settings.port, settings.httpPort, settings.etcdPort, settings.host]).toEqual([3, 2, 1, '127.0.0.1']);
  });
  test('every setting has a flag name and a variable name', () => {
    expect(settingKeys.map(flagName)).toContain('election-timeout-ms');
    expect(settingKeys.map(variableName)).toContain('QUORATE_ELECTION_TIMEOUT_MS');
  });
  test('the data key can come from a variable but has no flag', () => {
    const commands = serveCommand().options.map(({ long }) => long);
    expect([commands.includes('--data-key-file'), commands.includes('--data-key')]).toEqual([true, false]);
    expect(load({}, { QUORATE_DATA_KEY: 'new,old' }).dataKey).toEqual(['new', 'old']);
  });
  test('initialCluster can be a string or an object', () => {
    const file = fileWith('{"initialCluster": {"n1": "127.0.0.1:1", "n2": "[::1]:2"}}');
    const { initialCluster } = loadSettings({ flags: { name: 'n1', dataDir: '/d' }, environment: {}, file });
    expect(initialCluster).toEqual({ n1: '127.0.0.1:1', n2: '[::1]:2' });
    expect(load({ initialCluster: 'n1=a:1,n2=b:2' }).initialCluster).toEqual({ n1: 'a:1', n2: 'b:2' });
  });
  test('allowedSites can be a string or an array', () => {
    expect(load({ allowedSites: 'https://a.example,b.example' }).allowedSites).toEqual([
      'https://a.example',
      'b.example',
    ]);
    expect(load({}, {}, fileWith('{"allowedSites": ["*"]}')).allowedSites).toEqual(['*']);
    expect(load({}).allowedSites).toEqual([]);
  });
  test('an IPv6 host may be in brackets', () => {
    expect([load({ host: '[::1]' }).host, load({ host: '::1' }).host]).toEqual(['::1', '::1']);
  });
  test('a size may have a binary unit', () => expect(load({ quotaBytes: '512MiB' }).quotaBytes).toBe(512 * 1024 ** 2));
});

test('etcdVersion must be a three-part version from 3.4.0 on', () => {
  expect(load({ etcdVersion: '3.6.14' }).etcdVersion).toBe('3.6.14');
  expect(load({}, { QUORATE_ETCD_VERSION: '3.4.31' }).etcdVersion).toBe('3.4.31');
  expect(load({}).etcdVersion).toBeUndefined();
  for (const wrong of ['3.3.1', '3.5', '4.0.0', 'latest'])
    expect(() => load({ etcdVersion: wrong })).toThrow(/--etcd-version: expected an etcd version/);
  expect(settingTable.etcdVersion.help).toContain(`default ${ETCD_VERSION}`);
});

test('ignores case and surrounding whitespace in values from every source', () => {
  const typed = { logLevel: ' INFO', insecure: 'True ', quotaBytes: '512 mib', reads: 'Lease', host: ' 127.0.0.1 ' };
  const wanted = { logLevel: 'info', insecure: true, quotaBytes: 512 * 1024 ** 2, reads: 'lease', host: '127.0.0.1' };
  const initialCluster = 'n1 = a:1, n2 = b:2,';
  const listed = { initialCluster: { n1: 'a:1', n2: 'b:2' }, join: ['c:3', 'd:4'] };
  const all = { ...typed, name: 'n1 ', initialCluster, join: 'c:3, d:4' };
  expect(load(all)).toMatchObject({ ...wanted, ...listed });
  expect(settingsOf({ ...least, ...all })).toMatchObject({ ...wanted, ...listed });
  expect(load({}, {}, fileWith(`\ufeff{ // typed\n${JSON.stringify(typed).slice(1, -1)}, }`))).toMatchObject(wanted);
  expect(load({}, { QUORATE_LOG_LEVEL: 'Warn ' }).logLevel).toBe('warn');
  // Whitespace in a path is significant.
  expect(load({ dataDir: '/data ' }).dataDir).toBe('/data ');
});

test('ignores the port variables that Kubernetes sets for a service named quorate', () => {
  expect(load({}, { QUORATE_PORT: 'tcp://10.96.0.1:7410' }).port).toBe(7410);
  const others = { QUORATE_REDIS_PORT: 'tcp://10.96.0.2:6379', QUORATE_DATA_PORT: 'udp://10.96.0.3:7414' };
  expect(load({}, others)).toEqual(load({}, {}));
});

describe('an invalid setting is rejected with its name, its source and what was expected', () => {
  test.each<[Record<string, unknown>, Record<string, string>, string | undefined, RegExp]>([
    [{ port: '70000' }, {}, undefined, /--port: expected a port from 0 to 65535, got "70000"/],
    [{ port: '' }, {}, undefined, /--port: expected a port from 0 to 65535, got ""/],
    [{}, {}, '{"port": null}', /"port" in .*: expected a port from 0 to 65535, got null/],
    [{}, {}, '{"snapshotEntries": true}', /"snapshotEntries" in .*: expected a whole number above 0, got true/],
    [{}, {}, '{"reads": ["lease"]}', /"reads" in .*: expected one of index, lease, got \["lease"\]/],
    [{ join: 'a:70000' }, {}, undefined, /--join: expected host:port addresses/],
    [{ allowedSites: 'a.example/page' }, {}, undefined, /--allowed-sites: expected origins or host names/],
    [
      {},
      {},
      '{\n  "port": 7410,\n  "logLevel": "wran"\n}',
      /, line 3, column 15: .* got "wran" \(did you mean "warn"\?\)/,
    ],
    [{}, {}, '{\n  "port": 7410\n  "httpPort": 7411\n}', /file .*json, line 3, column 3: comma expected/],
    [{}, { QUORATE_READS: 'dirty' }, undefined, /QUORATE_READS: expected one of index, lease, got "dirty"/],
    [{}, {}, '{"electionTimeoutMs": -1}', /"electionTimeoutMs" in .*: expected a whole number above 0, got -1/],
    [{}, {}, '{"prot": 1}', /unknown "prot" in .*valid names are name, dataDir/],
    [
      {},
      {},
      '{"snapshotEntires": 1}',
      /unknown "snapshotEntires" in .*, line 1, column 2 \(did you mean "snapshotEntries"\?\)/,
    ],
    [{}, {}, 'nonsense', /cannot read the configuration file .*: /],
    [{}, {}, '[]', /must contain one JSON object/],
    [{ initialCluster: 'n1=here' }, {}, undefined, /--initial-cluster: expected name=host:port pairs/],
    [{ initialCluster: 'n1=a:1,n1=b:2' }, {}, undefined, /--initial-cluster: expected name=host:port pairs/],
    [{ initialCluster: 'n2=a:1' }, {}, undefined, /initialCluster must name this node, n1: it names n2/],
    [{ host: '0.0.0.0' }, {}, undefined, /host 0.0.0.0 is reachable from other machines/],
    [{ heartbeatIntervalMs: 200 }, {}, undefined, /heartbeatIntervalMs \(200\) must be at most half/],
    [{ name: undefined }, {}, undefined, /name is missing: set --name, QUORATE_NAME/],
  ])('%j %j %j', (flags, environment, text, message) => {
    expect(() => load(flags, environment, text === undefined ? undefined : fileWith(text))).toThrow(message);
  });
  test('a non-loopback host is allowed with insecure or TLS', () => {
    expect(load({ host: '0.0.0.0', insecure: true }).insecure).toBe(true);
    expect(load({ host: '0.0.0.0' }, { QUORATE_TLS: '/tls' })).toMatchObject({ tls: '/tls', insecure: false });
  });
});

test('errors about an options object use option names rather than flags', () => {
  const least = { name: 'n1', dataDir: '/data/n1', initialCluster: { n1: '127.0.0.1:7410' } };
  expect(settingsOf({ ...least, port: 1, advertise: undefined })).toMatchObject({ port: 1, httpPort: 7411 });
  expect(() => settingsOf({ dataDir: '/data/n1' })).toThrow(/^name is missing: name of this node/);
  expect(() => settingsOf({ ...least, initalCluster: {} })).toThrow(
    /^unknown "initalCluster" \(did you mean "initialCluster"\?\); valid names are name/,
  );
  expect(() => settingsOf({ ...least, zzz: 1 })).toThrow(/^unknown "zzz"; valid names are name/);
  expect(() => settingsOf({ ...least, port: Number.NaN })).toThrow(/^port: expected a port from 0 to 65535, got NaN/);
  expect(() => settingsOf({ ...least, quotaBytes: 5n })).not.toThrow();
  expect(() => settingsOf({ ...least, host: '0.0.0.0' })).toThrow(/set `insecure: true` if/);
});

describe('history retention', () => {
  test.each([
    ['periodic', undefined, { keepMs: 3_600_000 }],
    ['periodic', '1h30m', { keepMs: 5_400_000 }],
    ['periodic', '2', { keepMs: 7_200_000 }],
    ['periodic', '0', { keepMs: 0 }],
    ['revision', undefined, { keepRevisions: 100_000 }],
    ['revision', '1000', { keepRevisions: 1000 }],
  ] as const)('in mode %s, %s means %j', (mode, retention, limits) => {
    expect(historyLimits(mode, retention)).toEqual(limits);
  });
  test('can be a string or a number', () => {
    expect(load({ autoCompactionRetention: 5 }).autoCompactionRetention).toBe('5');
    expect(load({}, { QUORATE_AUTO_COMPACTION_RETENTION: '30m' }).autoCompactionRetention).toBe('30m');
  });
  test('must match the compaction mode', () => {
    expect(() => load({ autoCompactionRetention: 'soon' })).toThrow(
      /^autoCompactionRetention: expected a duration, like 30m, 1h or 0, got "soon"/,
    );
    expect(() => load({ autoCompactionMode: 'revision', autoCompactionRetention: '1h' })).toThrow(
      /^autoCompactionRetention: expected a number of revisions, got "1h"/,
    );
  });
});
