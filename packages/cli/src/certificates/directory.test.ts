import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Credentials } from '@quorate/env/node';
import { afterAll, expect, test } from 'vitest';
import { certify } from './directory.ts';
import { type Holder, makeAuthority } from './make.ts';

const root = mkdtempSync(join(tmpdir(), 'quorate-certs-'));
afterAll(() => rmSync(root, { recursive: true }));

const node = { name: 'a', hosts: ['10.0.0.1', 'a.example'], isServer: true };
const client = { name: 'client', hosts: [], isServer: false };
const certificateIn = (...path: readonly string[]): X509Certificate =>
  new X509Certificate(readFileSync(join(root, ...path)));

test('issues server and client certificates from one CA, each with the right key usage', async () => {
  const [made] = await certify(root, [node, client], 30);
  const authority = certificateIn('ca.crt');
  const [its, theirs] = [certificateIn('a', 'tls.crt'), certificateIn('client', 'tls.crt')];
  expect([authority.ca, its.ca, its.verify(authority.publicKey), theirs.verify(authority.publicKey)]).toEqual([
    true,
    false,
    true,
    true,
  ]);
  for (const host of ['a.example', 'localhost']) expect(its.checkHost(host)).toBe(host);
  for (const address of ['10.0.0.1', '127.0.0.1', '::1']) expect(its.checkIP(address)).toBeDefined();
  expect(its.checkHost('b.example')).toBeUndefined();
  expect(Date.parse(its.validTo)).toBe(Math.floor(made!.until.getTime() / 1000) * 1000);
  using _ = await Credentials.open({ directory: made!.directory }, { isNode: true });
  await expect(Credentials.open({ directory: join(root, 'client') }, { isNode: true })).rejects.toThrow(/serverAuth/);
  expect([statSync(join(root, 'ca.key')).mode & 0o777, statSync(join(root, 'a', 'tls.key')).mode & 0o777]).toEqual([
    0o600, 0o600,
  ]);
});

test('reuses the CA, and fails instead of replacing it when its key is missing', async () => {
  const authority = readFileSync(join(root, 'ca.crt'), 'utf8');
  await certify(root, [{ ...node, name: 'b' }, node], 30);
  expect(readFileSync(join(root, 'ca.crt'), 'utf8')).toBe(authority);
  expect(certificateIn('b', 'tls.crt').verify(new X509Certificate(authority).publicKey)).toBe(true);
  rmSync(join(root, 'ca.key'));
  await expect(certify(root, [node], 30)).rejects.toThrow(/ca\.crt exists but .*ca\.key is missing: restore it/);
});

test('caps validity at that of the CA, and rejects an expired or unusable CA', async () => {
  const place = mkdtempSync(join(root, 'authority-'));
  const files = [join(place, 'ca.crt'), join(place, 'ca.key')] as const;
  const day = 86_400_000;
  const put = async (fromDays: number, untilDays: number): Promise<Holder> => {
    const [from, until] = [fromDays, untilDays].map((days) => new Date(Date.now() + days * day)) as [Date, Date];
    const made = await makeAuthority('short', { from, until });
    writeFileSync(files[0], made.cert);
    writeFileSync(files[1], made.key);
    return made;
  };
  await put(-1, 10);
  const [made] = await certify(place, [node], 30);
  const its = new X509Certificate(readFileSync(join(place, 'a', 'tls.crt')));
  expect([Date.parse(its.validTo), made!.until.getTime()]).toEqual(
    Array(2).fill(Date.parse(new X509Certificate(readFileSync(files[0])).validTo)),
  );
  const refusal = () => expect(certify(place, [node], 30)).rejects;
  await put(-10, -1);
  await refusal().toThrow(/the CA certificate .*ca\.crt expired on .*: choose another directory/);
  const { key } = await put(-1, 10);
  await put(-1, 20);
  writeFileSync(files[1], key);
  await refusal().toThrow(/ca\.key does not match the certificate in .*ca\.crt$/);
  writeFileSync(files[1], key.slice(0, 90));
  await refusal().toThrow(/cannot read .*ca\.key, which is needed/);
});

test('only the owner can access the keys and the directories created for them', async () => {
  const directory = join(root, 'private');
  await certify(directory, [node], 30);
  writeFileSync(join(directory, 'a', 'tls.key.tmp'), 'left over', { mode: 0o644 });
  await certify(directory, [node], 30);
  const modes = ['.', 'a', 'ca.key', 'a/tls.key'].map((name) => statSync(join(directory, name)).mode & 0o777);
  expect(modes).toEqual([0o700, 0o700, 0o600, 0o600]);
});
