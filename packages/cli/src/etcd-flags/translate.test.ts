import { settingsOf } from 'quorate/internal/config/settings';
import { describe, expect, test } from 'vitest';
import { ownSettings } from './own-settings.ts';
import { ParsedFlags } from './parsed-flags.ts';
import { ETCD_FLAGS } from './table.ts';
import { type Translated, translate } from './translate.ts';

const of = (line: string, environment: Record<string, string> = {}): Translated =>
  translate(
    new ParsedFlags(
      line.split(' ').filter((word) => word !== ''),
      environment,
    ),
  );

describe('etcd flags', () => {
  test("default to etcd's name, data directory and ports on loopback", () => {
    const { settings, listeners } = of('');
    expect(settings).toMatchObject({ name: 'default', dataDir: 'default.etcd', host: '127.0.0.1', port: 2380 });
    expect(settings.initialCluster).toEqual({ default: '127.0.0.1:2380' });
    expect(settings.autoCompactionRetention).toBe('0');
    expect(listeners.etcd).toEqual([{ host: '127.0.0.1', port: 2379, isSecure: false }]);
    expect(listeners.clientUrls).toEqual(['http://127.0.0.1:2379']);
  });

  test('accept one or two dashes and a space or "=", and override variables', () => {
    const environment = { ETCD_NAME: 'x', ETCD_HEARTBEAT_INTERVAL: '50', ETCD_UNSUPPORTED_ARCH: 'arm64' };
    const { settings } = of('-name a --data-dir=/d --debug --election-timeout 500', environment);
    expect(settings).toMatchObject({
      name: 'a',
      dataDir: '/d',
      logLevel: 'debug',
      electionTimeoutMs: 500,
      heartbeatIntervalMs: 50,
    });
  });

  test('configure an initial member and a joining member', () => {
    const cluster =
      '--name b --initial-advertise-peer-urls http://10.0.0.2:2380 --initial-cluster a=http://10.0.0.1:2380,b=http://10.0.0.2:2380';
    expect(of(cluster).settings.initialCluster).toEqual({ a: '10.0.0.1:2380', b: '10.0.0.2:2380' });
    const later = of(`${cluster} --initial-cluster-state existing`).settings;
    expect([later.join, later.advertise, later.initialCluster]).toEqual([
      ['10.0.0.1:2380'],
      '10.0.0.2:2380',
      undefined,
    ]);
  });

  test('allow several client URLs, each with or without TLS', () => {
    const { listeners } = of(
      '--listen-client-urls https://10.0.0.1:2379,http://localhost:2379 --cert-file c --key-file k --client-cert-auth=false',
    );
    expect(listeners.etcd.map(({ host, isSecure }) => [host, isSecure])).toEqual([
      ['10.0.0.1', true],
      ['127.0.0.1', false],
    ]);
    expect(listeners.tls).toMatchObject({ cert: 'c', key: 'k', anyClient: true });
  });

  test('produce valid node settings', () => {
    const line =
      '--listen-peer-urls http://0.0.0.0:2380 --quota-backend-bytes -1 --auto-compaction-retention 1 --snapshot-count 10000 --cors *';
    const settings = settingsOf({ ...of(line).settings });
    expect([settings.insecure, settings.autoCompactionRetention, settings.allowedSites]).toEqual([true, '1h', ['*']]);
  });

  test('are reported and ignored if they have no effect', () => {
    const { notes } = new ParsedFlags(
      '--max-wals 5 --experimental-corrupt-check-time=1s --pre-vote --wal-dir='.split(' '),
      {},
    );
    expect(notes.map((note) => note.split(' ')[0])).toEqual(['--max-wals', '--experimental-corrupt-check-time']);
  });

  test('work as kubeadm passes them to etcd 3.5 and 3.6', () => {
    const earlier = '--experimental-initial-corrupt-check=true --experimental-watch-progress-notify-interval=5s';
    expect(of(earlier).listeners.progressIntervalMs).toBe(5000);
    const later = '--feature-gates=InitialCorruptCheck=true --watch-progress-notify-interval=1m0.5s';
    expect(of(later).listeners.progressIntervalMs).toBe(60_500);
  });

  test('include the TLS, HTTP and logging flags of etcd 3.5', () => {
    const peers = '--listen-peer-urls https://10.0.0.1:2380 --peer-cert-file c --peer-key-file k';
    const clients = '--listen-client-http-urls https://10.0.0.1:2382 --cert-file c --key-file k';
    const more = '--tls-min-version TLS1.3 --peer-cert-allowed-cn a,b --log-format json';
    const { settings, listeners } = of(`${peers} ${clients} ${more}`);
    expect(settings).toMatchObject({ tlsMinVersion: '1.3', tlsNames: ['a', 'b'], logFormat: 'json' });
    expect(listeners).toMatchObject({ etcd: [{ port: 2379 }, { port: 2382 }], tls: { minVersion: '1.3' } });
    expect(listeners.clientUrls).toEqual(['http://127.0.0.1:2379']);
  });

  test("are accepted when set to etcd's defaults", () => {
    const { settings } = of('--snapshot-count 0', {
      ETCD_DISCOVERY_FALLBACK: 'proxy',
      ETCD_PROXY: 'off',
      ETCD_PROXY_FAILURE_WAIT: '5000',
      ETCD_ENABLE_V2: 'False',
      ETCD_AUTO_TLS: '0',
    });
    expect(settings).not.toHaveProperty('snapshotEntries');
  });

  test('do not treat the next flag as the value of an experimental flag', () => {
    expect(of('--experimental-initial-corrupt-check --name=a --experimental-memory-mlock').settings.name).toBe('a');
  });

  test.each([
    ['--tls-max-version TLS1.2', /is not supported/],
    ['--watch-progress-notify-interval 5', /expected a duration/],
    ['--nmae a', /no flag --nmae.*name/],
    ['--name', /--name needs a value/],
    ['start', /"start" is not a flag/],
    ['--discovery https://d', /--discovery=https:\/\/d is not supported/],
    ['--enable-v2', /--enable-v2=true is not supported/],
    ['--listen-client-urls 10.0.0.1:2379', /--listen-client-urls: expected URLs/],
    ['--listen-client-urls https://10.0.0.1:2379', /--cert-file/],
    ['--listen-metrics-urls https://10.0.0.1:2381', /--cert-file/],
    ['--max-request-bytes 33554432', /--max-request-bytes: expected at most/],
    ['--election-timeout soon', /--election-timeout: expected a whole number/],
    ['--initial-cluster a=http://10.0.0.1:2380', /--initial-cluster: expected an entry for this node, default/],
  ])('%s is rejected with a reason', (line, reason) => {
    expect(() => of(line)).toThrow(reason);
  });

  test('are all listed in the table', () => {
    expect(Object.keys(ETCD_FLAGS).length).toBeGreaterThanOrEqual(75);
  });
});

test('settings without an etcd flag come from QUORATE_* variables', () => {
  const environment = { QUORATE_AUDIT_LOG: '/var/log/audit', QUORATE_CONNECTIONS_MAX: '50', QUORATE_PORT: '1' };
  expect(ownSettings(environment)).toEqual({ auditLog: '/var/log/audit', connectionsMax: '50' });
});
