import { expect, test } from 'vitest';
import { outerAddresses, reachableHost, warnOfNoAddress } from './advertised-host.ts';

const place = { name: 'a', host: '127.0.0.1', advertise: undefined, initialCluster: { a: 'db-a:7410' }, join: [] };
const hostOf = (given: Partial<Parameters<typeof reachableHost>[0]>, addresses: string[] = []): string =>
  reachableHost({ ...place, ...given }, () => addresses);

test('a node is found at the advertised host, or else at the one it listens on', () => {
  expect(hostOf({ advertise: 'db.example:9000' })).toBe('db.example');
  expect(hostOf({ host: '0.0.0.0', advertise: '[2001:db8::5]:7410' })).toBe('2001:db8::5');
  expect(hostOf({})).toBe('127.0.0.1');
});

test.each(['0.0.0.0', '::', '::0'])('nobody is sent to %s', (host) => {
  expect(hostOf({ host })).toBe('db-a');
  expect(hostOf({ host, advertise: `${host.includes(':') ? `[${host}]` : host}:7410` })).toBe('db-a');
  expect(hostOf({ host, join: ['10.0.0.6:7410'] }, ['10.0.0.5'])).toBe('10.0.0.5');
  expect(hostOf({ host, join: ['10.0.0.6:7410'] })).toBe('127.0.0.1');
});

test('the bridge of containers comes last', () => {
  const at = (address: string) => [{ address, family: 'IPv4', internal: false } as never];
  expect(outerAddresses({ docker0: at('172.17.0.1'), eth0: at('10.0.0.5') })[0]).toBe('10.0.0.5');
});

test('an address that is not listened on is not told, and one that no router has given comes last', () => {
  const place = { name: '', host: '0.0.0.0', advertise: undefined, initialCluster: {}, join: [] };
  expect(reachableHost(place, () => ['fd00::5'])).toBe('127.0.0.1');
  const eth0 = ['169.254.3.4', '10.0.0.5'].map((address) => ({ address, family: 'IPv4', internal: false }));
  expect(outerAddresses({ eth0 } as never)[0]).toBe('10.0.0.5');
});

test.each([
  ['0.0.0.0', '127.0.0.1', '10.0.0.6:7600', 1],
  ['0.0.0.0', '127.0.0.1', '127.0.0.1:7600', 0],
  ['0.0.0.0', '10.0.0.5', '10.0.0.6:7600', 0],
  ['127.0.0.1', '127.0.0.1', '10.0.0.6:7600', 0],
])('on %s, known as %s, and with the seed %s, a process warns %i times', (host, found, seed, count) => {
  const warnings: string[] = [];
  warnOfNoAddress({ warn: (message) => void warnings.push(message) }, host, found, [seed]);
  expect(warnings).toHaveLength(count);
});
