import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { EngineError } from '@quorate/engines';
import { afterAll, expect, test } from 'vitest';
import { engineTlsOf, withTlsAdvice } from './engine-tls.ts';
import { openEngine, parseEngineUrl } from './engine-url.ts';

const directory = mkdtempSync(join(tmpdir(), 'quorate-engine-tls-'));
const [pem, other] = [join(directory, 'ca.crt'), join(directory, 'notes')];
const text = '-----BEGIN CERTIFICATE-----\n-----BEGIN PRIVATE KEY-----';
const encrypted = join(directory, 'encrypted');
writeFileSync(encrypted, '-----BEGIN ENCRYPTED PRIVATE KEY-----');
writeFileSync(pem, text);
writeFileSync(other, 'nothing');
const trust = { ca: text, allowPartialTrustChain: true };
afterAll(() => rmSync(directory, { recursive: true }));

test('a TLS directory needs only ca.crt, and individual files override it', () => {
  expect(engineTlsOf({})).toBeUndefined();
  expect(engineTlsOf({ tls: directory })).toEqual({ ...trust });
  expect(engineTlsOf({ tlsCa: pem, tlsNames: 'db.test' })).toEqual({ ...trust, servername: 'db.test' });
  expect(engineTlsOf({ tls: directory, tlsCert: pem, tlsKey: pem })).toEqual({ ...trust, cert: text, key: text });
});

test.each([
  [{ tls: join(directory, 'none') }, 'ca.crt cannot be read (ENOENT)'],
  [{ tlsCa: other }, `--tls-ca: ${other} has no certificate`],
  [{ tlsCert: pem }, 'needs its key'],
  [{ tlsCert: pem, tlsKey: encrypted }, 'without a passphrase'],
  [{ tlsCa: pem, tlsNames: 'a,b' }, 'one name'],
])('rejects invalid TLS flags: %#', (flags, words) => {
  expect(() => engineTlsOf(flags)).toThrow(words);
});

test.each(['postgres', 'mysql'])('rejects --tls for %s instead of connecting without TLS', async (scheme) => {
  const url = parseEngineUrl(`${scheme}://127.0.0.1:1`);
  const opening = openEngine({ url, prefix: undefined, timeoutMs: 1000, tlsFlags: { tls: directory } });
  await expect(opening).rejects.toThrow('configure TLS in the URL');
});

test.each([
  ['Redis: read ECONNRESET', false, /use rediss:/],
  ['Redis: read ECONNRESET', true, /--tls-cert/],
  ['self-signed certificate in certificate chain', true, /--tls-ca$/],
  ["Hostname/IP does not match certificate's altnames", true, /--tls-names$/],
  ['SSL routines:ssl3_read_bytes:tlsv13 alert certificate required', true, /--tls-key$/],
  ['Redis: connect ECONNREFUSED', true, /ECONNREFUSED$/],
])('adds advice to "%s" when TLS is %s', (message, usesTls, advice) => {
  expect(withTlsAdvice(new Error(message), usesTls)).toMatchObject({ message: expect.stringMatching(advice) });
});

test('a closed connection gets TLS advice whatever its message', () => {
  expect(
    withTlsAdvice(new EngineError('unavailable', 'any text', { reason: 'connection-closed' }), false),
  ).toMatchObject({
    message: expect.stringContaining('rediss://'),
  });
});
