import { expect, test } from 'vitest';
import { outerAddresses, reachableHost, warnOfNoAddress } from './advertised-host.ts';

const place = { name: 'a', host: '127.0.0.1', advertise: undefined, initialCluster: { a: 'db-a:7410' }, join: [] };
const hostOf = (given: Partial<Parameters<typeof reachableHost>[0]>, addresses: string[] = []): string =>
  reachableHost({ ...place, ...given }, () => addresses);

test('prefers the advertised host to the listening host', () => {
  expect(hostOf({ advertise: 'db.example:9000' })).toBe('db.example');
  expect(hostOf({ host: '0.0.0.0', advertise: '[2001:db8::5]:7410' })).toBe('2001:db8::5');
  expect(hostOf({})).toBe('127.0.0.1');
});

test.each(['0.0.0.0', '::', '::0'])('never advertises the wildcard address %s', (host) => {
  expect(hostOf({ host })).toBe('db-a');
  expect(hostOf({ host, advertise: `${host.includes(':') ? `[${host}]` : host}:7410` })).toBe('db-a');
  expect(hostOf({ host, join: ['10.0.0.6:7410'] }, ['10.0.0.5'])).toBe('10.0.0.5');
  expect(hostOf({ host, join: ['10.0.0.6:7410'] })).toBe('127.0.0.1');
});

test('ranks container bridges last', () => {
  const at = (address: string) => [{ address, family: 'IPv4', internal: false } as never];
  expect(outerAddresses({ docker0: at('172.17.0.1'), eth0: at('10.0.0.5') })[0]).toBe('10.0.0.5');
});

test('skips IPv6 addresses on an IPv4 listener, and ranks link-local addresses last', () => {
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
])('with host %s, advertised host %s and seed %s, warns %i times', (host, found, seed, count) => {
  const warnings: string[] = [];
  warnOfNoAddress({ warn: (message) => void warnings.push(message) }, host, found, [seed]);
  expect(warnings).toHaveLength(count);
});
