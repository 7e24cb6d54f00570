/**
 * Manages a directory that holds a certificate authority (CA) and one subdirectory per node, client or service. Each
 * subdirectory can be copied to its machine as it is.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { chmodSync, existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { decodeText, makeSharedKey } from '@quorate/env/node';
import { SettingsError } from 'quorate/internal/config/settings-error';
import { DATA_KEY_FILE } from 'quorate/internal/node/data-keys';
import type { Holder, Subject } from './make.ts';

export interface Certified extends Subject {
  readonly directory: string;
  readonly until: Date;
}

/** Services have an authority of their own, so that their certificates grant no access to the cluster. */
export type Realm = 'cluster' | 'service';

const authorityName = (realm: Realm): string => `Quorate ${realm} authority`;

const DAY_MS = 86_400_000;
const AUTHORITY_DAYS = 3650;
/** Certificates are backdated by this much, so that they are valid at once on a machine whose clock is behind. */
const BEFORE_MS = 3_600_000;
/** Added to every server certificate, so that a node can be reached from its own machine. */
const LOCAL = ['localhost', '127.0.0.1', '::1'];

/**
 * Issues a new certificate for each subject, signed by the CA in `directory`. Creates the CA if there is none.
 *
 * Private keys are readable only by their owner. Running nodes reload the files automatically.
 */
export async function certify(
  directory: string,
  subjects: readonly Subject[],
  days: number,
  realm: Realm = 'cluster',
): Promise<readonly Certified[]> {
  const { issue } = await import('./make.ts');
  const now = Date.now();
  const from = new Date(now - BEFORE_MS);
  const authority = await authorityIn(directory, realm, { from, until: new Date(now + AUTHORITY_DAYS * DAY_MS) });
  // A certificate must not outlive its CA.
  const until = new Date(Math.min(now + days * DAY_MS, Date.parse(new X509Certificate(authority.cert).validTo)));
  const made: Certified[] = [];
  for (const subject of subjects) {
    const isNode = subject.isServer && realm === 'cluster';
    const hosts = isNode ? [...new Set([...subject.hosts, ...LOCAL])] : subject.hosts;
    const own = join(directory, subject.name);
    const { cert, key } = await issue(authority, { ...subject, hosts }, { from, until });
    mkdirSync(own, { recursive: true, mode: 0o700 });
    write(join(own, 'ca.crt'), authority.cert);
    write(join(own, 'tls.key'), key, true);
    write(join(own, 'tls.crt'), cert);
    if (isNode) write(join(own, DATA_KEY_FILE), dataKeyIn(directory), true);
    made.push({ ...subject, directory: own, until });
  }
  return made;
}

/**
 * Returns the key that encrypts shared data. It is created once and never overwritten, so manual rotation is preserved.
 */
function dataKeyIn(directory: string): string {
  const file = join(directory, DATA_KEY_FILE);
  if (!existsSync(file)) write(file, `${makeSharedKey()}\n`, true);
  return textIn(file);
}

async function authorityIn(
  directory: string,
  realm: Realm,
  validity: { readonly from: Date; readonly until: Date },
): Promise<Holder> {
  const [certFile, keyFile] = [join(directory, 'ca.crt'), join(directory, 'ca.key')];
  if (existsSync(certFile) !== existsSync(keyFile)) {
    const [there, gone] = existsSync(certFile) ? [certFile, keyFile] : [keyFile, certFile];
    throw new SettingsError(
      `${there} exists but ${gone} is missing: restore it to issue more certificates from this CA, or choose another directory to create a new CA`,
    );
  }
  if (existsSync(certFile)) {
    const authority = checkedAuthority(certFile, keyFile);
    expectRealm(directory, authority, realm);
    return authority;
  }
  const { makeAuthority } = await import('./make.ts');
  const made = await makeAuthority(authorityName(realm), validity);
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  write(keyFile, made.key, true);
  write(certFile, made.cert);
  return made;
}

function expectRealm(directory: string, { cert }: Holder, realm: Realm): void {
  const other = realm === 'cluster' ? 'service' : 'cluster';
  const hasNodes = existsSync(join(directory, DATA_KEY_FILE));
  if (new X509Certificate(cert).subject !== `CN=${authorityName(other)}` && !(realm === 'service' && hasNodes)) return;
  throw new SettingsError(
    `${directory} holds a ${other} CA, and services must not share a CA with the cluster: choose another --directory`,
  );
}

function checkedAuthority(certFile: string, keyFile: string): Holder {
  const [cert, key] = [certFile, keyFile].map(textIn) as [string, string];
  const own = readable(certFile, () => new X509Certificate(cert));
  const its = readable(keyFile, () => createPrivateKey(key));
  if (!own.checkPrivateKey(its)) throw new SettingsError(`${keyFile} does not match the certificate in ${certFile}`);
  if (its.asymmetricKeyDetails?.namedCurve !== 'prime256v1')
    throw new SettingsError(
      `${keyFile} is not an ECDSA P-256 key: issue certificates with the tool that created this CA`,
    );
  if (Date.parse(own.validTo) < Date.now())
    throw new SettingsError(
      `the CA certificate ${certFile} expired on ${own.validTo}: choose another directory to create a new CA, and keep both CAs in ca.crt on every machine until all certificates are replaced`,
    );
  return { cert, key: its.export({ type: 'pkcs8', format: 'pem' }).toString() };
}

function textIn(file: string): string {
  return readable(file, () => decodeText(readFileSync(file)));
}

function readable<T>(file: string, read: () => T): T {
  try {
    return read();
  } catch (cause) {
    const { message } = cause as Error;
    const why = /passphrase|interrupted or cancelled/i.test(message) ? 'it is encrypted' : message;
    throw new SettingsError(`cannot read ${file}, which is needed to issue certificates: ${why}`);
  }
}

/** Replaces a file atomically, so that a running node never reads it half written. */
function write(path: string, text: string, isSecret = false): void {
  const mode = isSecret ? 0o600 : 0o644;
  // A leftover temporary file would keep its old mode while the key is written to it.
  rmSync(`${path}.tmp`, { force: true });
  writeFileSync(`${path}.tmp`, text, { mode, flag: 'wx' });
  chmodSync(`${path}.tmp`, mode);
  renameSync(`${path}.tmp`, path);
}
