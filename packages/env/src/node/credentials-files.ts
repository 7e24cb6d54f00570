/** Reading what a process shows and trusts, from texts or from files that others may be writing. */
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { CertificateError, faultOfTime, isFor, issuerOf, subjectOf } from './certificate-faults.ts';
import { CERTIFICATE } from './trust-anchors.ts';

/** PEM text, or the path of a file that holds it. */
export type Pem = string | Uint8Array;

export interface PemSources {
  /** Holds `tls.crt`, `tls.key` and `ca.crt`, as Kubernetes' secrets do. What is given by itself comes first. */
  readonly directory?: string | undefined;
  /** Its certificate, followed by those of the authorities between it and one in `ca`. */
  readonly cert?: Pem | undefined;
  readonly key?: Pem | undefined;
  /** The authorities whose certificates are trusted. */
  readonly ca?: Pem | undefined;
}

/** What was found, each with the name of where it was. */
export interface Material {
  readonly cert: Found | undefined;
  readonly key: Found | undefined;
  readonly ca: Found | undefined;
}

interface Found {
  readonly text: string;
  readonly place: string;
}

const FILES = { cert: 'tls.crt', key: 'tls.key', ca: 'ca.crt' } as const;
/** A node is a client of the others, too. */
export const USES = { serverAuth: '1.3.6.1.5.5.7.3.1', clientAuth: '1.3.6.1.5.5.7.3.2' } as const;

/** The same with whole paths: they are read again, wherever the process has gone by then. */
export function anchored<S extends PemSources>(sources: S): S {
  const paths = (['directory', 'cert', 'key', 'ca'] as const).flatMap((what) => {
    const given = sources[what];
    return typeof given === 'string' && !given.includes('-----BEGIN') ? [[what, resolve(given)]] : [];
  });
  return { ...sources, ...Object.fromEntries(paths) };
}

/** `anyClient`: a server need not know whom to trust. */
export async function readMaterial(
  sources: PemSources & { readonly anyClient?: boolean | undefined },
  flag?: number,
): Promise<Material> {
  const read = async (what: keyof typeof FILES): Promise<Found | undefined> => {
    const { directory, [what]: given } = sources;
    if (given !== undefined) {
      const text = typeof given === 'string' ? given : Buffer.from(given).toString('latin1');
      return text.includes('-----BEGIN') ? { text, place: `tls.${what}` } : await contentOf(text, flag);
    }
    if (directory === undefined) return undefined;
    // A client may have nothing to show.
    const hasNothing = sources.cert === undefined && sources.key === undefined;
    const mayLack = what === 'ca' ? sources.anyClient === true : hasNothing;
    return await contentOf(join(directory, FILES[what]), flag, mayLack);
  };
  const [cert, key, ca] = await Promise.all([read('cert'), read('key'), read('ca')]);
  return { cert, key, ca };
}

async function contentOf(path: string, flag: number | undefined): Promise<Found>;
async function contentOf(path: string, flag: number | undefined, mayLack: boolean): Promise<Found | undefined>;
async function contentOf(path: string, flag: number | undefined, mayLack = false): Promise<Found | undefined> {
  try {
    return { text: await readFile(path, { encoding: 'latin1', flag }), place: path };
  } catch (cause) {
    if (mayLack && (cause as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    const { message, code } = cause as NodeJS.ErrnoException;
    const place = message.includes(path) ? '' : `: ${path}`;
    const advice = code === 'EACCES' ? ': it is for another user of this machine; take one of your own' : '';
    throw new CertificateError(`certificates: ${message}${place}${advice}`, { cause });
  }
}

export interface Purpose {
  /** It calls others, and is called by them. */
  readonly isNode: boolean;
  /** It is called. */
  readonly isServer?: boolean | undefined;
  readonly anyClient?: boolean | undefined;
}

/** Throws `CertificateError` naming what cannot be used; otherwise returns the certificate to be shown, which a node must have. */
export function checkMaterial(
  { cert, key, ca }: Material,
  nowMs: number,
  { isNode, isServer = isNode, anyClient }: Purpose,
): X509Certificate | undefined {
  if (ca !== undefined) certificatesIn(ca);
  if (isNode && ca === undefined && anyClient !== true)
    throw new CertificateError(
      'tlsCa is missing: without the certificate of an authority a node cannot tell who may call (tlsAnyClient lets everybody in)',
    );
  if (isNode && (cert === undefined || key === undefined))
    throw new CertificateError('tlsCert and tlsKey: a node needs a certificate and its key');
  if (cert === undefined && key === undefined) return undefined;
  if (cert === undefined) throw new CertificateError(`${key!.place} is a key without a certificate: give both`);
  if (key === undefined) throw new CertificateError(`${cert.place} is a certificate without its key: give both`);
  const [own] = certificatesIn(cert) as [X509Certificate];
  if (!own.checkPrivateKey(keyIn(key)))
    throw new CertificateError(
      `${key.place} is not the key of the certificate in ${cert.place}, which is ${subjectOf(own)}'s`,
    );
  const its = nameOf(own, cert);
  const fault = faultOfTime(its, own, nowMs);
  if (fault !== undefined) throw new CertificateError(fault);
  // Without such a list it may be used for everything.
  const uses = own.keyUsage ?? Object.values(USES);
  const needed = Object.entries(USES).filter(([name]) => (ca !== undefined && isNode) || name === 'serverAuth');
  const lacking = needed.filter(([, use]) => !uses.includes(use));
  if (isServer && lacking.length > 0)
    throw new CertificateError(
      isNode
        ? `${its} may not be used for ${lacking[0]![0]}, and a node calls others and is called: have both in its extendedKeyUsage`
        : `${its} may not be used by servers: have serverAuth in its extendedKeyUsage`,
    );
  return own;
}

/** As a sentence begins. */
export const nameOf = (certificate: X509Certificate, { place }: Found): string =>
  `the certificate of ${subjectOf(certificate)} in ${place}`;

/**
 * Why the other nodes would refuse this one, if they trust the same authorities and call it by that address. It is no proof: they may have been told something
 * else.
 */
export function objectionOfOthers({ cert, ca }: Material, address: string | undefined): string | undefined {
  if (cert === undefined || ca === undefined) return undefined;
  const chain = certificatesIn(cert);
  const [own] = chain as [X509Certificate];
  const authorities = certificatesIn(ca);
  const isIssued = chain.some((one) => authorities.some((by) => one.checkIssued(by) && one.verify(by.publicKey)));
  if (!isIssued) return `${nameOf(own, cert)} was issued by ${issuerOf(own)}, which is not among those in ${ca.place}`;
  if (address === undefined || isFor(own, address)) return undefined;
  return `${nameOf(own, cert)} is for ${own.subjectAltName ?? 'no host'}, and not for ${address}, by which the others call this node`;
}

function certificatesIn({ text, place }: Found): readonly X509Certificate[] {
  const blocks = text.match(CERTIFICATE) ?? [];
  const begun = text.split('-----BEGIN CERTIFICATE-----').length - 1;
  if (blocks.length === 0 && begun === 0)
    throw new CertificateError(`${place} holds no certificate: expected text from -----BEGIN CERTIFICATE----- on`);
  try {
    if (blocks.length === begun) return blocks.map((block) => new X509Certificate(block));
  } catch (cause) {
    throw new CertificateError(`${place} holds a certificate that cannot be read: ${(cause as Error).message}`, {
      cause,
    });
  }
  throw new CertificateError(`${place} ends in the middle of a certificate: it was not written to its end`);
}

function keyIn({ text, place }: Found): KeyObject {
  try {
    return createPrivateKey(text);
  } catch (cause) {
    const why = /passphrase|interrupted or cancelled/i.test((cause as Error).message)
      ? 'it is encrypted: give it without a password, readable by this user alone'
      : 'expected the whole of a PEM text with a PRIVATE KEY';
    throw new CertificateError(`${place} holds no key that can be read: ${why}`, { cause });
  }
}
