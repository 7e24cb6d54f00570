import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { certificate, pathOf } from './certificates.fixture.ts';
import { Credentials, type TlsOptions } from './credentials.ts';
import { anchored } from './credentials-files.ts';
import { NodeLog } from './log.ts';

const directory = mkdtempSync(join(tmpdir(), 'quorate-credentials-'));
afterAll(() => rmSync(directory, { recursive: true }));

const textOf = (file: string): string => readFileSync(pathOf(file), 'latin1');
const opened = (options: TlsOptions, isNode = true) => expect(Credentials.open(options, { isNode }));

test('what cannot be used is refused, with its place and what is wrong', async () => {
  await opened(certificate('old')).rejects.toThrow(
    /of old in .*old\.crt has expired on 2021-01-01 .*clock here says 20.*: renew it$/,
  );
  await opened(certificate('early')).rejects.toThrow(
    /early\.crt is not valid before 2119-01-01 .*clock.*is it wrong\?$/,
  );
  await opened({ ...certificate('node'), key: pathOf('client.key') }).rejects.toThrow(
    /client\.key is not the key of the certificate in .*node\.crt, which is node's$/,
  );
  await opened({ ...certificate('node'), cert: textOf('node.crt').slice(0, 300) }).rejects.toThrow(
    'tls.cert ends in the middle of a certificate: it was not written to its end',
  );
  await opened({ ...certificate('node'), ca: pathOf('node.key') }).rejects.toThrow(
    /node\.key holds no certificate: expected/,
  );
  await opened({ ...certificate('node'), key: textOf('node.key').slice(0, 90) }).rejects.toThrow(
    /^tls\.key holds no key that can be read: expected the whole/,
  );
  await opened({ ...certificate('node'), key: undefined }).rejects.toThrow(/tlsCert and tlsKey/);
  await opened({ directory }).rejects.toThrow(/no such file .*ca\.crt/);
});

test('a node needs an authority, and a certificate with which it may call and be called', async () => {
  await opened({ ...certificate('node'), ca: undefined }).rejects.toThrow(/^tlsCa is missing/);
  await opened(certificate('client')).rejects.toThrow(/client\.crt may not be used for serverAuth, and a node calls/);
  const alone = { cert: pathOf('node.crt'), key: pathOf('node.key'), anyClient: true };
  using server = await Credentials.open(alone, { isNode: true });
  expect(server.hasAuthorities).toBe(false);
  using client = await Credentials.open({ ca: pathOf('ca.crt') });
  expect(client.own).toBeUndefined();
});

test('files that change are read again; those that are not whole leave the former ones in use', async () => {
  const [cert, key, ca] = ['tls.crt', 'tls.key', 'ca.crt'].map((file) => join(directory, file)) as [
    string,
    string,
    string,
  ];
  copyFileSync(pathOf('ca.crt'), ca);
  copyFileSync(pathOf('node.crt'), cert);
  copyFileSync(pathOf('node.key'), key);
  const lines: string[] = [];
  const log = new NodeLog({ format: 'pretty', write: (line) => void lines.push(line) });
  using credentials = await Credentials.open({ directory }, { isNode: true, log });
  const changes: unknown[] = [];
  credentials.onChange((context) => changes.push(context.cert));
  const first = credentials.own?.fingerprint256;
  await credentials.refresh();
  expect([changes, lines]).toEqual([[], []]);

  copyFileSync(pathOf('stranger.crt'), cert);
  await credentials.refresh();
  await credentials.refresh();
  expect(credentials.own?.fingerprint256).toBe(first);
  expect(lines).toEqual([expect.stringMatching(/warn .*former ones stay in use .*is not the key of the certificate/)]);
  copyFileSync(pathOf('stranger.key'), key);
  await credentials.refresh();
  expect(credentials.own?.fingerprint256).not.toBe(first);
  expect(changes).toEqual([textOf('stranger.crt')]);
  expect(lines[1]).toMatch(/info .*certificates read anew of=stranger/);
  writeFileSync(ca, '');
  await credentials.refresh();
  expect(lines[2]).toMatch(/ca\.crt holds no certificate/);
});

test('relative paths are read again where they were at the start', () => {
  const ca = textOf('node.crt');
  expect(anchored({ directory: 'tls', key: '/own.key', ca })).toEqual({
    directory: join(process.cwd(), 'tls'),
    key: '/own.key',
    ca,
  });
});
