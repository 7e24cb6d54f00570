/** Reads the TLS parameters of PostgreSQL and Redis URLs, so that a URL means the same with every driver. */
import { readFileSync } from 'node:fs';
import type { ConnectionOptions } from 'node:tls';
import { decodeText, TextEncodingError } from '@quorate/env/node';
import { OpenError, splitParameters } from './url.ts';

const UNVERIFIED: ConnectionOptions = { rejectUnauthorized: false };
const ANY_HOST: ConnectionOptions = { checkServerIdentity: () => undefined };

/** Hides the message of a parse error, because it might quote a private key. */
export function readParameter<T>(what: string, reading: () => T): T {
  try {
    return reading();
  } catch (error) {
    const cause = error instanceof TextEncodingError ? `: ${error.message}` : '';
    throw new OpenError(`the backend URL: ${what} cannot be read${cause}`);
  }
}

export const readPem = (what: string, file: string): string =>
  readParameter(`${what} ${file}`, () => decodeText(readFileSync(file)));

function readFiles(ca: string | undefined, cert: string | undefined, key: string | undefined): ConnectionOptions {
  return {
    ...(ca && { ca: readPem('the CA certificate', ca) }),
    ...(cert && { cert: readPem('the certificate', cert) }),
    ...(key && { key: readPem('the key', key) }),
  };
}

const LIBPQ = ['sslmode', 'sslrootcert', 'sslcert', 'sslkey', 'sslpassword', 'sslnegotiation', 'ssl', 'uselibpqcompat'];
const MODES = ['disable', 'allow', 'prefer', 'require', 'no-verify', 'verify-ca', 'verify-full'];

export interface PostgresTls {
  /** Without the parameters that `options` replaces. */
  readonly url: URL;
  /** Both drivers accept these. */
  readonly options: { readonly ssl?: ConnectionOptions | false; readonly sslnegotiation?: string };
}

/**
 * Gives `sslmode` the meaning that it has in libpq, unless the driver is stricter. `pg` verifies the server even with
 * `require`, unless `uselibpqcompat` is true. A URL without `sslmode` is left to the driver.
 */
export function postgresTls(given: URL, driver: 'pg' | 'postgres'): PostgresTls {
  const { url, own } = splitParameters(given, LIBPQ);
  const { sslmode, sslrootcert, sslcert, sslkey, sslpassword, sslnegotiation } = own;
  if (sslmode === 'disable') return { url, options: { ssl: false } };
  const isSystem = sslrootcert === 'system';
  const files = readFiles(isSystem ? undefined : sslrootcert, sslcert, sslkey);
  const mode = isSystem ? 'verify-full' : sslmode;
  if (mode === undefined) return { url: given, options: {} };
  if (!MODES.includes(mode)) throw new OpenError(`the backend URL: sslmode must be one of ${MODES.join(', ')}`);
  if (driver === 'postgres' && (mode === 'allow' || mode === 'prefer')) return { url: given, options: {} };
  const isStrict = driver === 'pg' && own['uselibpqcompat'] !== 'true' && !['no-verify', 'verify-ca'].includes(mode);
  const ssl = {
    ...files,
    ...(!isStrict && verification(mode, 'ca' in files)),
    ...(sslpassword && { passphrase: sslpassword }),
  };
  return { url, options: { ssl, ...(sslnegotiation && { sslnegotiation }) } };
}

function verification(mode: string, hasCa: boolean): ConnectionOptions {
  if (mode === 'verify-full') return {};
  if (mode === 'no-verify') return UNVERIFIED;
  if (hasCa) return ANY_HOST;
  // Anyone can get a certificate from a public CA, so only the host name makes it worth verifying.
  return mode === 'verify-ca' ? {} : UNVERIFIED;
}

const REDIS_PY = ['ssl_ca_certs', 'ssl_certfile', 'ssl_keyfile', 'ssl_cert_reqs', 'ssl_check_hostname'];

/** Reads the parameters of redis-py and go-redis. Neither Node.js client has any. */
export function redisTls(given: URL): { readonly url: URL; readonly tls: ConnectionOptions | undefined } {
  const { url, own } = splitParameters(given, [...REDIS_PY, 'skip_verify']);
  if (Object.keys(own).length === 0) return { url, tls: undefined };
  const isUnverified = /^(?:cert_)?none$/i.test(own['ssl_cert_reqs'] ?? '') || own['skip_verify'] === 'true';
  const tls = {
    ...readFiles(own['ssl_ca_certs'], own['ssl_certfile'], own['ssl_keyfile']),
    ...(own['ssl_check_hostname']?.toLowerCase() === 'false' && ANY_HOST),
    ...(isUnverified && UNVERIFIED),
  };
  return { url, tls };
}
