import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { describe, expect, test } from 'vitest';
import { isSite, Sites } from './sites.ts';

const answered = (sites: Sites, headers: IncomingHttpHeaders): boolean =>
  sites.refusal({ headers } as IncomingMessage) === undefined;

describe('a port that listens on loopback', () => {
  const sites = new Sites('127.0.0.1');
  test.each([
    {},
    { host: '' },
    { host: '127.0.0.1:7412' },
    { host: 'localhost:9999' },
    { host: 'LocalHost.' },
    { host: 'node.localhost:7412' },
    { host: '[::1]:7412' },
    { host: '10.0.0.7:7412' },
    { host: '127.0.0.1:7412', origin: 'http://127.0.0.1:7412' },
    { host: '127.0.0.1:7412', origin: 'http://localhost:7412' },
    { host: '[::1]:7412', origin: 'http://[::1]:7412' },
  ])('allows %j', (headers) => expect(answered(sites, headers)).toBe(true));

  test.each([
    { host: 'pages.example:7412' },
    { host: 'pages.example:7412', origin: 'http://pages.example:7412' },
    { host: '127.0.0.1.pages.example' },
    { host: 'localhost.pages.example:7412' },
    { host: 'notlocalhost' },
    { host: 'pages.example@127.0.0.1' },
    { host: '127.0.0.1:7412', origin: 'http://pages.example' },
    { host: '127.0.0.1:7412', origin: 'http://127.0.0.1' },
    { host: '127.0.0.1:7412', origin: 'http://localhost:3000' },
    { host: '127.0.0.1:7412', origin: 'http://10.0.0.7:7412' },
    { host: '127.0.0.1:7412', origin: 'null' },
    { host: '127.0.0.1:7412', origin: '' },
  ])('refuses %j', (headers) => expect(answered(sites, headers)).toBe(false));

  test.each(['::1', '::ffff:127.0.0.1', '127.0.0.5'])('also checks Host when bound to %s', (address) => {
    expect(answered(new Sites(address), { host: 'pages.example' })).toBe(false);
  });
});

test('a public port accepts any Host, but still refuses foreign origins', () => {
  for (const address of ['0.0.0.0', '::', '10.0.0.7']) {
    const sites = new Sites(address);
    expect(answered(sites, { host: 'quorate.svc:7412' })).toBe(true);
    expect(answered(sites, { host: 'quorate.svc:7412', origin: 'http://quorate.svc:7412' })).toBe(true);
    expect(answered(sites, { host: 'quorate.svc:7412', origin: 'http://pages.example' })).toBe(false);
  }
});

describe('allowedSites', () => {
  const allowed = (site: string, headers: IncomingHttpHeaders): boolean =>
    answered(new Sites('127.0.0.1', [site]), { host: '127.0.0.1:7412', ...headers });
  test.each([
    ['https://app.example', { origin: 'https://app.example' }, true],
    ['https://app.example', { origin: 'http://app.example' }, false],
    ['https://App.example:8443', { host: 'app.example:7412' }, true],
    ['app.example:3000', { origin: 'http://app.example:3000' }, true],
    ['app.example:3000', { origin: 'http://app.example:3001' }, false],
    ['app.example', { origin: 'https://APP.example:8443' }, true],
    ['app.example', { host: 'app.example' }, true],
    ['app.example', { host: 'other.app.example' }, false],
    ['null', { origin: 'null' }, true],
    ['*', { host: 'any.example', origin: 'http://other.example' }, true],
  ])('%s: %j', (site, headers, expected) => expect(allowed(site, headers)).toBe(expected));

  test('invalid entries are rejected', () => {
    expect(['https://a.example/path', 'a b', '', 'http://', 'user@a'].filter(isSite)).toEqual([]);
    expect(() => new Sites('::1', ['a/b'])).toThrow('allowedSites: expected an origin, a host name or *, got "a/b"');
  });
});
