import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { NodeLog } from '../log.ts';
import { certificate, pathOf } from './certificates.fixture.ts';
import { Credentials, type TlsOptions } from './credentials.ts';
import { withAbsolutePaths } from './credentials-files.ts';

const directory = mkdtempSync(join(tmpdir(), 'quorate-credentials-'));
afterAll(() => rmSync(directory, { recursive: true }));

const textOf = (file: string): string => readFileSync(pathOf(file), 'latin1');
const opened = (options: TlsOptions, isNode = true) => expect(Credentials.open(options, { isNode }));

test('invalid credentials are rejected with their source and the reason', async () => {
  await opened(certificate('old')).rejects.toThrow(
    /of old in .*old\.crt has expired on 2021-01-01 .*local time is 20.*: renew it$/,
  );
  await opened(certificate('early')).rejects.toThrow(
    /early\.crt is not valid before 2119-01-01 .*local time.*check the system clock$/,
  );
  await opened({ ...certificate('node'), key: pathOf('client.key') }).rejects.toThrow(
    /client\.key is not the key of the certificate in .*node\.crt \(issued to node\)$/,
  );
  await opened({ ...certificate('node'), cert: textOf('node.crt').slice(0, 300) }).rejects.toThrow(
    'tls.cert ends in the middle of a certificate: it is truncated or still being written',
  );
  await opened({ ...certificate('node'), ca: pathOf('node.key') }).rejects.toThrow(
    /node\.key contains no certificate: expected/,
  );
  await opened({ ...certificate('node'), key: textOf('node.key').slice(0, 90) }).rejects.toThrow(
    /^tls\.key contains no readable key: expected complete PEM text/,
  );
  await opened({ ...certificate('node'), key: undefined }).rejects.toThrow(/tlsCert and tlsKey/);
  await opened({ directory }).rejects.toThrow(/no such file .*ca\.crt/);
});

test('a node needs a CA and a certificate valid for both server and client use', async () => {
  await opened({ ...certificate('node'), ca: undefined }).rejects.toThrow(/^tlsCa is missing/);
  await opened(certificate('client')).rejects.toThrow(/client\.crt may not be used for serverAuth: a node needs both/);
  const alone = { cert: pathOf('node.crt'), key: pathOf('node.key'), anyClient: true };
  using server = await Credentials.open(alone, { isNode: true });
  expect(server.hasAuthorities).toBe(false);
  using client = await Credentials.open({ ca: pathOf('ca.crt') });
  expect(client.own).toBeUndefined();
});

test('reloads changed files, and keeps the previous ones if the new ones are incomplete', async () => {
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
  expect(lines).toEqual([
    expect.stringMatching(/warn .*previous ones stay in use .*is not the key of the certificate/),
  ]);
  copyFileSync(pathOf('stranger.key'), key);
  await credentials.refresh();
  expect(credentials.own?.fingerprint256).not.toBe(first);
  expect(changes).toEqual([textOf('stranger.crt')]);
  expect(lines[1]).toMatch(/info .*certificates reloaded of=stranger/);
  writeFileSync(ca, '');
  await credentials.refresh();
  expect(lines[2]).toMatch(/ca\.crt contains no certificate/);
});

test('relative paths are resolved against the working directory at startup', () => {
  const ca = textOf('node.crt');
  expect(withAbsolutePaths({ directory: 'tls', key: '/own.key', ca })).toEqual({
    directory: join(process.cwd(), 'tls'),
    key: '/own.key',
    ca,
  });
});
