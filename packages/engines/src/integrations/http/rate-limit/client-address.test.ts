import { expect, test } from 'vitest';
import { addressOfHonoRequest, keyOfAddress } from './client-address.ts';

test.each([
  ['192.0.2.7', ['192.0.2.7', '192.0.2.7:4711', '::ffff:192.0.2.7', '::FFFF:c000:207', '[::ffff:192.0.2.7]:80']],
  ['2001:0db8:0000:1200::/56', ['2001:db8:0:1200::1', '2001:DB8:0:12ff:a:b:c:d', '[2001:db8:0:1234::]:443']],
  ['fe80:0000:0000:0000::/56', ['fe80::1%eth0']],
  ['0000:0000:0000:0000::/56', ['::1', '::']],
  ['not:an address', ['not:an address']],
])('%s is the key of %j', (key, addresses) => {
  expect(addresses.map(keyOfAddress)).toEqual(addresses.map(() => key));
});

test.each([
  ['Node.js', { incoming: { socket: { remoteAddress: '192.0.2.7' } } }],
  ['Bun', { requestIP: () => ({ address: '192.0.2.7' }) }],
  ['Deno', { remoteAddr: { hostname: '192.0.2.7' } }],
])('the address of a Hono request is found on %s', (_runtime, env) => {
  expect(addressOfHonoRequest({ env, req: { raw: {}, header: () => undefined } }, () => {})).toBe('192.0.2.7');
});
