/** Covers every defect in a process's own certificates, both at startup and on reload. */
import { createPrivateKey } from 'node:crypto';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, expect, test, vi } from 'vitest';
import { NodeLog } from '../log.ts';
import { pathOf } from './certificates.fixture.ts';
import { Credentials } from './credentials.ts';

const root = mkdtempSync(join(tmpdir(), 'quorate-bad-certificates-'));
afterAll(() => rmSync(root, { recursive: true }));
afterEach(() => void vi.useRealTimers());

const textOf = (file: string): string => readFileSync(pathOf(file), 'latin1');
const ofOne = (name: string) => ({ 'tls.crt': textOf(`${name}.crt`), 'tls.key': textOf(`${name}.key`) });
const encrypted = (): string =>
  createPrivateKey(textOf('node.key'))
    .export({ type: 'pkcs8', format: 'pem', cipher: 'aes-256-cbc', passphrase: 'secret' })
    .toString();
const good = { ...ofOne('node'), 'ca.crt': textOf('ca.crt') };

interface Fault {
  /** File contents that replace the valid ones. Null creates a directory with that name. */
  readonly files: Readonly<Record<string, string | null>>;
  readonly said: RegExp;
  /** Only other nodes can confirm this defect, so at startup it is a warning. */
  readonly isForOthers?: boolean;
  readonly address?: string;
}

const FAULTS: Readonly<Record<string, Fault>> = {
  expired: {
    files: ofOne('old'),
    said: /^the certificate of old in .*tls\.crt has expired on 2021-01-01 .*local time is .*: renew it$/,
  },
  'not yet valid': {
    files: ofOne('early'),
    said: /^the certificate of early in .*tls\.crt is not valid before 2119-01-01 .*: check the system clock$/,
  },
  'from another authority': {
    files: ofOne('stranger'),
    said: /the certificate of stranger in .*tls\.crt was issued by CN=other authority, which is not among the CAs in .*ca\.crt$/,
    isForOthers: true,
  },
  'from a CA that is no longer trusted': {
    files: { 'ca.crt': textOf('stranger.crt') },
    said: /the certificate of node in .*tls\.crt was issued by CN=test authority, which is not among the CAs in .*ca\.crt$/,
    isForOthers: true,
  },
  'for clients alone': {
    files: ofOne('client'),
    said: /^the certificate of client in .*tls\.crt may not be used for serverAuth: a node needs both serverAuth and clientAuth/,
  },
  'half written': {
    files: { 'tls.crt': textOf('node.crt').slice(0, 400) },
    said: /tls\.crt ends in the middle of a certificate: it is truncated or still being written$/,
  },
  empty: {
    files: { 'tls.crt': '' },
    said: /tls\.crt contains no certificate: expected PEM text starting with -----BEGIN/,
  },
  'of another key': {
    files: { 'tls.key': textOf('client.key') },
    said: /tls\.key is not the key of the certificate in .*tls\.crt \(issued to node\)$/,
  },
  'with an encrypted key': {
    files: { 'tls.key': encrypted() },
    said: /tls\.key contains no readable key: it is encrypted: provide it without a passphrase/,
  },
  'with a truncated key': {
    files: { 'tls.key': textOf('node.key').slice(0, 90) },
    said: /tls\.key contains no readable key: expected complete PEM text/,
  },
  'in a file that cannot be read': { files: { 'tls.crt': null }, said: /^certificates: EISDIR: .*tls\.crt/ },
};

let count = 0;
function directoryWith(files: Fault['files']): string {
  count += 1;
  const directory = join(root, String(count));
  put(directory, { ...good, ...files });
  return directory;
}
function put(directory: string, files: Fault['files']): void {
  for (const [name, text] of Object.entries(files)) {
    const path = join(directory, name);
    rmSync(path, { recursive: true, force: true });
    if (text === null) cpSync(pathOf('.'), path, { recursive: true });
    else {
      cpSync(pathOf('ca.crt'), path);
      writeFileSync(path, text);
    }
  }
}

function logged(): { readonly log: NodeLog; readonly reasons: () => readonly string[] } {
  const lines: string[] = [];
  const log = new NodeLog({ format: 'json', write: (line) => void lines.push(line) });
  return { log, reasons: () => lines.splice(0).map((line) => JSON.parse(line).reason ?? JSON.parse(line).message) };
}

test.each(Object.entries(FAULTS))(
  'a certificate %s is rejected by name, and does not replace a valid one',
  async (_, fault) => {
    const { files, said, isForOthers = false } = fault;
    const { log, reasons } = logged();
    const owner = { log, isNode: true, address: '127.0.0.1' };
    const opened = Credentials.open({ directory: directoryWith(files) }, owner);
    if (isForOthers) {
      using _own = await opened;
      expect(reasons()).toEqual([expect.stringMatching(said)]);
    } else await expect(opened).rejects.toThrow(said);

    const directory = directoryWith({});
    using running = await Credentials.open({ directory }, owner);
    const { own, context } = running;
    put(directory, files);
    await running.refresh();
    await running.refresh();
    expect(reasons()).toEqual([expect.stringMatching(said)]);
    expect([running.own, running.context]).toEqual([own, context]);
    // Valid files written afterwards are still loaded.
    put(directory, { ...good, ...ofOne('node'), 'ca.crt': `${good['ca.crt']}\n` });
    await running.refresh();
    expect(running.context).not.toBe(context);
  },
);

test('a certificate for another host causes a warning at startup, and does not replace a correct one', async () => {
  const said =
    /the certificate of node in .*tls\.crt is for .*127\.0\.0\.1.*, and not for 10\.0\.0\.9, which other nodes use to reach/;
  const { log, reasons } = logged();
  const directory = directoryWith({});
  using _wrong = await Credentials.open({ directory }, { log, isNode: true, address: '10.0.0.9' });
  expect(reasons()).toEqual([expect.stringMatching(said)]);
  // With `names`, the other nodes do not check the address.
  using _named = await Credentials.open({ directory, names: ['node'] }, { log, isNode: true, address: '10.0.0.9' });
  expect(reasons()).toEqual([]);
});

test.each([
  [
    '2019-06-01',
    /is not valid before 2020-01-01 00:00, and the local time is 2019-06-01 00:00: check the system clock$/,
  ],
  ['2121-01-01', /has expired on 2120-01-01 00:00 \(the local time is 2121-01-01 00:00\): renew it$/],
])('the error mentions a system clock set to %s', async (now, said) => {
  vi.useFakeTimers({ now: new Date(now), toFake: ['Date'] });
  await expect(Credentials.open({ directory: directoryWith({}) }, { isNode: true })).rejects.toThrow(said);
});
