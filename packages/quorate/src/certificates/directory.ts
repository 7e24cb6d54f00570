/** A directory with an authority and, for each who has a certificate of it, a directory that can be copied to where it belongs. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { chmodSync, existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { makeSharedKey } from '@quorate/env/node';
import { SettingsError } from '../config/settings-error.ts';
import { DATA_KEY_FILE } from '../node/data-keys.ts';
import type { Holder, Subject } from './make.ts';

export interface Certified extends Subject {
  readonly directory: string;
  readonly until: Date;
}

const DAY_MS = 86_400_000;
const AUTHORITY_DAYS = 3650;
/** Clocks differ: what was made here a moment ago must be valid on another machine. */
const BEFORE_MS = 3_600_000;
/** By these its own machine calls a node. */
const LOCAL = ['localhost', '127.0.0.1', '::1'];

/**
 * Gives each a new certificate, by the authority that is there, or else by a new one. The keys can be read by this user alone. Nodes that run with these files take
 * the new ones by themselves.
 */
export async function certify(
  directory: string,
  subjects: readonly Subject[],
  days: number,
): Promise<readonly Certified[]> {
  const { issue } = await import('./make.ts');
  const now = Date.now();
  const from = new Date(now - BEFORE_MS);
  const authority = await authorityIn(directory, { from, until: new Date(now + AUTHORITY_DAYS * DAY_MS) });
  // None is good for longer than the authority's own.
  const until = new Date(Math.min(now + days * DAY_MS, Date.parse(new X509Certificate(authority.cert).validTo)));
  const made: Certified[] = [];
  for (const subject of subjects) {
    const hosts = subject.isServer ? [...new Set([...subject.hosts, ...LOCAL])] : subject.hosts;
    const own = join(directory, subject.name);
    const { cert, key } = await issue(authority, { ...subject, hosts }, { from, until });
    mkdirSync(own, { recursive: true, mode: 0o700 });
    write(join(own, 'ca.crt'), authority.cert);
    write(join(own, 'tls.key'), key, true);
    write(join(own, 'tls.crt'), cert);
    if (subject.isServer) write(join(own, DATA_KEY_FILE), dataKeyIn(directory), true);
    made.push({ ...subject, directory: own, until });
  }
  return made;
}

/** For what needs a secret that all nodes have. It stays the same, and who has changed it keeps what is there. */
function dataKeyIn(directory: string): string {
  const file = join(directory, DATA_KEY_FILE);
  if (!existsSync(file)) write(file, `${makeSharedKey()}\n`, true);
  return readFileSync(file, 'utf8');
}

async function authorityIn(
  directory: string,
  validity: { readonly from: Date; readonly until: Date },
): Promise<Holder> {
  const [certFile, keyFile] = [join(directory, 'ca.crt'), join(directory, 'ca.key')];
  if (existsSync(certFile) !== existsSync(keyFile)) {
    const [there, gone] = existsSync(certFile) ? [certFile, keyFile] : [keyFile, certFile];
    throw new SettingsError(
      `${there} is there, and ${gone} is not: put it back to make more certificates of that authority, or choose another directory for a new one`,
    );
  }
  if (existsSync(certFile)) return checkedAuthority(certFile, keyFile);
  const { makeAuthority } = await import('./make.ts');
  const made = await makeAuthority('Quorate cluster authority', validity);
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  write(keyFile, made.key, true);
  write(certFile, made.cert);
  return made;
}

function checkedAuthority(certFile: string, keyFile: string): Holder {
  const [cert, key] = [certFile, keyFile].map((file) => readFileSync(file, 'utf8')) as [string, string];
  const own = readable(certFile, () => new X509Certificate(cert));
  const its = readable(keyFile, () => createPrivateKey(key));
  if (!own.checkPrivateKey(its)) throw new SettingsError(`${keyFile} is not the key of the certificate in ${certFile}`);
  if (its.asymmetricKeyDetails?.namedCurve !== 'prime256v1')
    throw new SettingsError(
      `${keyFile} is of another kind than this command makes (ECDSA with P-256): make the certificates with the program that made the authority`,
    );
  if (Date.parse(own.validTo) < Date.now())
    throw new SettingsError(
      `the authority in ${certFile} has expired on ${own.validTo}: choose another directory for a new one, and let ca.crt hold both on all machines until each has a new certificate`,
    );
  return { cert, key: its.export({ type: 'pkcs8', format: 'pem' }).toString() };
}

function readable<T>(file: string, read: () => T): T {
  try {
    return read();
  } catch (cause) {
    const { message } = cause as Error;
    const why = /passphrase|interrupted or cancelled/i.test(message) ? 'it is encrypted' : message;
    throw new SettingsError(`${file} cannot be read, without which there are no more certificates of it: ${why}`);
  }
}

/** Nobody ever reads half of it. */
function write(path: string, text: string, isSecret = false): void {
  const mode = isSecret ? 0o600 : 0o644;
  // A leftover temporary file would keep its old mode while the key is written to it.
  rmSync(`${path}.tmp`, { force: true });
  writeFileSync(`${path}.tmp`, text, { mode, flag: 'wx' });
  chmodSync(`${path}.tmp`, mode);
  renameSync(`${path}.tmp`, path);
}
