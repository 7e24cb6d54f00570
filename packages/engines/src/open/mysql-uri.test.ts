import { expect, test } from 'vitest';
import { uriForMysql2 } from './mysql-uri.ts';
import { parseBackendUrl } from './url.ts';

test.each([
  ['ssl-mode=REQUIRED', '{"rejectUnauthorized":false}'],
  ['a=1&sslMode=VERIFY_CA', '{"rejectUnauthorized":true}'],
  ['ssl-mode=REQUIRED&ssl={}', '{}'],
  ['ssl-mode=VERIFY_CA&ssl=true', '{"rejectUnauthorized":true}'],
  ['ssl=true', '{"rejectUnauthorized":true}'],
  ['sslmode=require', '{"rejectUnauthorized":false}'],
  ['sslaccept=accept_invalid_certs', '{"rejectUnauthorized":false}'],
  ['sslmode=require&sslaccept=strict', '{"rejectUnauthorized":true,"verifyIdentity":true}'],
  ['ssl-mode=VERIFY_IDENTITY&ssl={"ca":"x"}', '{"ca":"x","rejectUnauthorized":true,"verifyIdentity":true}'],
  ['sslrootcert=system', '{"rejectUnauthorized":true,"verifyIdentity":true}'],
  ['tls=false', null],
  ['ssl-mode=DISABLED', null],
  ['ssl-mode=DISABLED&ssl-ca=ca.pem', null],
  ['requireSSL=true&verifyServerCertificate=true', '{"rejectUnauthorized":true}'],
])('translates %s to the mysql2 ssl option %s', (asked, ssl) => {
  const uri = uriForMysql2(parseBackendUrl(`mysql://db/shop?${asked}`));
  expect(new URL(uri).searchParams.get('ssl')).toBe(ssl);
});

test('reads the CA certificate from its file', () => {
  const withAuthority = (file: string) =>
    uriForMysql2(new URL(`mysql://db/?sslmode=require&ssl-ca=${encodeURIComponent(file)}`));
  expect(withAuthority(import.meta.filename)).toMatch(/withAuthority.*rejectUnauthorized%22%3Atrue%7D$/);
  expect(() => withAuthority('none.pem')).toThrow('none.pem cannot be read');
});

test("a client's certificate and key are read from their files", () => {
  const file = encodeURIComponent(import.meta.filename);
  const { searchParams } = new URL(uriForMysql2(new URL(`mysql://db/?ssl-cert=${file}&ssl-key=${file}`)));
  const text = expect.stringContaining('searchParams');
  expect(JSON.parse(searchParams.get('ssl')!)).toEqual({ cert: text, key: text, rejectUnauthorized: false });
  expect([...searchParams.keys()]).toEqual(['ssl']);
});
