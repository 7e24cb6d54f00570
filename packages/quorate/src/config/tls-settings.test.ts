import { expect, test } from 'vitest';
import { settingsOf } from './settings.ts';
import { clientTlsFrom, clientTlsOf, tlsOptionsOf } from './tls-settings.ts';

test('a node uses TLS if any certificate is set, and also accepts plain text only with insecure', () => {
  const least = { name: 'a', dataDir: '/data', initialCluster: { a: '127.0.0.1:7410' } };
  expect(tlsOptionsOf(settingsOf(least))).toBeUndefined();
  const given = { ...least, tls: '/tls', tlsNames: 'a.example, b.example', tlsMinVersion: '1.3' };
  const names = ['a.example', 'b.example'];
  expect(tlsOptionsOf(settingsOf(given))).toMatchObject({
    directory: '/tls',
    names,
    minVersion: '1.3',
    plainToo: false,
  });
  expect(tlsOptionsOf(settingsOf({ ...given, insecure: true }))).toMatchObject({ plainToo: true });
});

test('a client takes its TLS options from flags or environment variables', () => {
  expect(clientTlsFrom({ QUORATE_TLS: '' })).toBeUndefined();
  expect(clientTlsFrom({ QUORATE_TLS: '/node' })).toMatchObject({ directory: '/node' });
  expect(clientTlsFrom({ QUORATE_TLS: '/node', QUORATE_CLIENT_TLS: '' })).toBeUndefined();
  expect(clientTlsFrom({ QUORATE_CLIENT_TLS_CA: '/ca.crt' })).toMatchObject({ ca: '/ca.crt', names: [] });
  expect(clientTlsOf({ tls: '/tls', tlsNames: 'a,b' })).toMatchObject({ directory: '/tls', names: ['a', 'b'] });
  expect(() => clientTlsOf({ tlsNames: 'a' })).toThrow(/no certificate is given/);
});
