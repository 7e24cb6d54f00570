import { describe, expect, test } from 'vitest';
import { formatAddress, parseAddress } from '../../protocol/addresses.ts';
import { Endpoints } from './endpoints.ts';

describe('addresses', () => {
  test.each(['127.0.0.1:7410', 'node-1.example:1', '[::1]:65535', '[fe80::1%eth0]:1'])('round-trips %s', (text) => {
    expect(formatAddress(parseAddress(text))).toBe(text);
  });

  test.each(['', 'host', 'host:', ':1', 'host:65536', 'host:1:2', '::1:7410', 'a b:1', '/a:1', '[host]:1'])(
    'rejects "%s" and quotes it',
    (text) => {
      expect(() => parseAddress(text)).toThrow(`"${text}" is not an address`);
    },
  );
});

describe('endpoints', () => {
  const address = (host: string) => ({ host, port: 1 });

  const none = (): boolean => false;
  const hosts = (endpoints: Endpoints, times: number) =>
    Array.from({ length: times }, () => endpoints.next(none)?.host);

  test('rotates, and uses failed endpoints only as a last resort', () => {
    const endpoints = new Endpoints([address('a'), address('b'), address('c')], 0);
    expect(hosts(endpoints, 4)).toEqual(['a', 'b', 'c', 'a']);
    endpoints.failed('b:1');
    expect(hosts(endpoints, 3)).toEqual(['c', 'a', 'c']);
    expect(endpoints.next((key) => key !== 'b:1')?.host).toBe('b');
    expect(endpoints.next(() => true)).toBeUndefined();
    endpoints.failed('a:1');
    endpoints.failed('c:1');
    expect(hosts(endpoints, 3)).toEqual(['c', 'a', 'b']);
    endpoints.answered('b:1');
    expect(hosts(endpoints, 2)).toEqual(['b', 'b']);
  });

  test('keeps configured endpoints and updates discovered ones from the membership', () => {
    const endpoints = new Endpoints([address('a')], 0);
    endpoints.learn([address('a'), address('b'), address('c')]);
    expect(endpoints.count).toBe(3);
    endpoints.learn([address('c')]);
    expect(hosts(endpoints, 4).sort()).toEqual(['a', 'a', 'c', 'c']);
  });
});
