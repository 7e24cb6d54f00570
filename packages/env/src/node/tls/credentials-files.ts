/** Reads and validates certificates and keys, from PEM text or from files that may be rewritten concurrently. */
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { decodeText } from '../text-encoding.ts';
import { CertificateError, issuerOf, matchesName, subjectOf, validityError } from './certificate-errors.ts';
import { CERTIFICATE } from './trust-anchors.ts';

/** PEM text, or the path of a file that holds it. */
export type Pem = string | Uint8Array;

export interface PemSources {
  /** A directory with `tls.crt`, `tls.key` and `ca.crt`, as in a Kubernetes secret. The other options override it. */
  readonly directory?: string | undefined;
  /** The certificate of this process, followed by any intermediate CA certificates. */
  readonly cert?: Pem | undefined;
  readonly key?: Pem | undefined;
  /** The trusted CA certificates. */
  readonly ca?: Pem | undefined;
}

/** The loaded PEM texts, each with its source for error messages. */
export interface Material {
  readonly cert: Found | undefined;
  readonly key: Found | undefined;
  readonly ca: Found | undefined;
}

interface Found {
  readonly text: string;
  readonly source: string;
}

const FILES = { cert: 'tls.crt', key: 'tls.key', ca: 'ca.crt' } as const;
/** Extended key usage OIDs. A node needs both, because it is also a client of the other nodes. */
export const USES = { serverAuth: '1.3.6.1.5.5.7.3.1', clientAuth: '1.3.6.1.5.5.7.3.2' } as const;

/** Makes the paths absolute, so that reloading still works after the working directory changes. */
export function withAbsolutePaths<S extends PemSources>(sources: S): S {
  const paths = (['directory', 'cert', 'key', 'ca'] as const).flatMap((what) => {
    const given = sources[what];
    return typeof given === 'string' && !given.includes('-----BEGIN') ? [[what, resolve(given)]] : [];
  });
  return { ...sources, ...Object.fromEntries(paths) };
}

/** Loads the certificate, key and CA. With `anyClient`, the directory need not contain `ca.crt`. */
export async function readMaterial(
  sources: PemSources & { readonly anyClient?: boolean | undefined },
  flag?: number,
): Promise<Material> {
  const read = async (what: keyof typeof FILES): Promise<Found | undefined> => {
    const { directory, [what]: given } = sources;
    if (given !== undefined) {
      const text = typeof given === 'string' ? given : pemText(given);
      return text.includes('-----BEGIN') ? { text, source: `tls.${what}` } : await contentOf(text, flag);
    }
    if (directory === undefined) return undefined;
    // A client need not have a certificate.
    const hasNothing = sources.cert === undefined && sources.key === undefined;
    const mayLack = what === 'ca' ? sources.anyClient === true : hasNothing;
    return await contentOf(join(directory, FILES[what]), flag, mayLack);
  };
  const [cert, key, ca] = await Promise.all([read('cert'), read('key'), read('ca')]);
  return { cert, key, ca };
}

/** PEM is ASCII, but the comments around its blocks can be in any encoding. */
function pemText(bytes: Uint8Array): string {
  try {
    return decodeText(bytes);
  } catch (error) {
    // For a binary format such as DER, the later checks explain that PEM is expected.
    const text = Buffer.from(bytes).toString('latin1');
    if (text.includes('-\0-\0-\0-\0-\0')) throw error;
    return text;
  }
}

async function contentOf(path: string, flag: number | undefined): Promise<Found>;
async function contentOf(path: string, flag: number | undefined, mayLack: boolean): Promise<Found | undefined>;
async function contentOf(path: string, flag: number | undefined, mayLack = false): Promise<Found | undefined> {
  try {
    return { text: pemText(await readFile(path, { flag })), source: path };
  } catch (cause) {
    if (mayLack && (cause as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    const { message, code } = cause as NodeJS.ErrnoException;
    const source = message.includes(path) ? '' : `: ${path}`;
    const advice =
      code === 'EACCES' ? ': the file belongs to another user of this machine; use certificates that you can read' : '';
    throw new CertificateError(`certificates: ${message}${source}${advice}`, { cause });
  }
}

export interface Purpose {
  /** The process is a cluster node, so it acts as both TLS server and TLS client. */
  readonly isNode: boolean;
  /** The process acts as a TLS server. Default: the value of `isNode`. */
  readonly isServer?: boolean | undefined;
  readonly anyClient?: boolean | undefined;
}

/** Validates the material and returns the process's own certificate, if any. Throws `CertificateError` if invalid. */
export function checkMaterial(
  { cert, key, ca }: Material,
  nowMs: number,
  { isNode, isServer = isNode, anyClient }: Purpose,
): X509Certificate | undefined {
  if (ca !== undefined) certificatesIn(ca);
  if (isNode && ca === undefined && anyClient !== true)
    throw new CertificateError(
      'tlsCa is missing: a node needs a CA certificate to verify its clients (set tlsAnyClient to accept all clients)',
    );
  if (isNode && (cert === undefined || key === undefined))
    throw new CertificateError('tlsCert and tlsKey: a node needs a certificate and its key');
  if (cert === undefined && key === undefined) return undefined;
  if (cert === undefined) throw new CertificateError(`${key!.source} is a key without a certificate: provide both`);
  if (key === undefined) throw new CertificateError(`${cert.source} is a certificate without its key: provide both`);
  const [own] = certificatesIn(cert) as [X509Certificate];
  if (!own.checkPrivateKey(keyIn(key)))
    throw new CertificateError(
      `${key.source} is not the key of the certificate in ${cert.source} (issued to ${subjectOf(own)})`,
    );
  const description = nameOf(own, cert);
  const fault = validityError(description, own, nowMs);
  if (fault !== undefined) throw new CertificateError(fault);
  // A certificate without extendedKeyUsage is valid for every purpose.
  const uses = own.keyUsage ?? Object.values(USES);
  const needed = Object.entries(USES).filter(([name]) => (ca !== undefined && isNode) || name === 'serverAuth');
  const lacking = needed.filter(([, use]) => !uses.includes(use));
  if (isServer && lacking.length > 0)
    throw new CertificateError(
      isNode
        ? `${description} may not be used for ${lacking[0]![0]}: a node needs both serverAuth and clientAuth in extendedKeyUsage`
        : `${description} may not be used by servers: add serverAuth to its extendedKeyUsage`,
    );
  return own;
}

/** Describes a certificate for the start of a message. */
export const nameOf = (certificate: X509Certificate, { source }: Found): string =>
  `the certificate of ${subjectOf(certificate)} in ${source}`;

/**
 * Returns the reason why other nodes would reject this node's certificate, assuming that they trust the same CAs and
 * connect to `address`. This is only a prediction, because their settings may differ.
 */
export function predictPeerRejection({ cert, ca }: Material, address: string | undefined): string | undefined {
  if (cert === undefined || ca === undefined) return undefined;
  const chain = certificatesIn(cert);
  const [own] = chain as [X509Certificate];
  const authorities = certificatesIn(ca);
  const isIssued = chain.some((one) => authorities.some((by) => one.checkIssued(by) && one.verify(by.publicKey)));
  if (!isIssued)
    return `${nameOf(own, cert)} was issued by ${issuerOf(own)}, which is not among the CAs in ${ca.source}`;
  if (address === undefined || matchesName(own, address)) return undefined;
  return `${nameOf(own, cert)} is for ${own.subjectAltName ?? 'no host'}, and not for ${address}, which other nodes use to reach this node`;
}

function certificatesIn({ text, source }: Found): readonly X509Certificate[] {
  const blocks = text.match(CERTIFICATE) ?? [];
  const begun = text.split('-----BEGIN CERTIFICATE-----').length - 1;
  if (blocks.length === 0 && begun === 0)
    throw new CertificateError(
      `${source} contains no certificate: expected PEM text starting with -----BEGIN CERTIFICATE-----`,
    );
  try {
    if (blocks.length === begun) return blocks.map((block) => new X509Certificate(block));
  } catch (cause) {
    throw new CertificateError(`${source} contains a certificate that cannot be read: ${(cause as Error).message}`, {
      cause,
    });
  }
  throw new CertificateError(`${source} ends in the middle of a certificate: it is truncated or still being written`);
}

function keyIn({ text, source }: Found): KeyObject {
  try {
    return createPrivateKey(text);
  } catch (cause) {
    const why = /passphrase|interrupted or cancelled/i.test((cause as Error).message)
      ? 'it is encrypted: provide it without a passphrase, readable only by this user'
      : 'expected complete PEM text with a PRIVATE KEY block';
    throw new CertificateError(`${source} contains no readable key: ${why}`, { cause });
  }
}
