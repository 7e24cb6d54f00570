import { expect, test } from 'vitest';
import { ConnectionLimiter, networkOf } from './index.ts';

/** Connects `count` clients from `address` and returns how many were accepted. */
function enter(limiter: ConnectionLimiter, address: string, count: number): number {
  let entered = 0;
  for (let i = 0; i < count; i++) {
    if (limiter.objectionTo(address) !== undefined) continue;
    limiter.take(address);
    entered += 1;
  }
  return entered;
}

test('one address can use most connections, but not those reserved for others', () => {
  const limiter = new ConnectionLimiter(1000);
  expect(enter(limiter, '1.1.1.1', 2000)).toBe(900);
  expect(limiter.objectionTo('1.1.1.1')).toMatch(/^900 clients .* from this address.*raise connectionsMax/);
  expect(enter(limiter, '2.2.2.2', 5)).toBe(5);
  expect(enter(limiter, '3.3.3.3', 100)).toBe(11);
});

test('the rejection at the limit names the setting', () => {
  const limiter = new ConnectionLimiter(2);
  expect([enter(limiter, 'a', 1), enter(limiter, 'b', 9)]).toEqual([1, 1]);
  expect(limiter.objectionTo('c')).toMatch(/^2 clients are connected already: raise connectionsMax/);
  limiter.leave('a');
  expect(limiter.objectionTo('c')).toBe(undefined);
  expect(limiter.taken).toBe(1);
});

test('an IPv6 address counts as its /64 prefix, and an IPv4-mapped one as the IPv4 address', () => {
  expect(networkOf('2001:db8:0:1:aaaa::1')).toBe('2001:db8:0:1');
  expect(networkOf('2001:0DB8::1:1')).toBe('2001:db8:0:0');
  expect(networkOf('::1')).toBe('0:0:0:0');
  expect(networkOf('::ffff:10.0.0.1')).toBe('10.0.0.1');
  expect(networkOf('10.0.0.1')).toBe('10.0.0.1');
  expect(networkOf('machine-7')).toBe('machine-7');
});
