/** Generates X.509 certificates. Only `quorate certs` and `quorate dev --tls` load this module. */
import 'reflect-metadata';
import { isIP } from 'node:net';
import {
  AuthorityKeyIdentifierExtension,
  BasicConstraintsExtension,
  ExtendedKeyUsage,
  ExtendedKeyUsageExtension,
  type Extension,
  KeyUsageFlags,
  KeyUsagesExtension,
  PemConverter,
  SubjectAlternativeNameExtension,
  SubjectKeyIdentifierExtension,
  X509Certificate,
  X509CertificateGenerator,
} from '@peculiar/x509';

/** A certificate and its private key, in PEM format. */
export interface Holder {
  readonly cert: string;
  readonly key: string;
}

export interface Validity {
  readonly from: Date;
  readonly until: Date;
}

export interface Subject {
  /** The common name. */
  readonly name: string;
  /** Host names and IP addresses, used as subject alternative names. */
  readonly hosts: readonly string[];
  /** Whether the certificate is valid for server authentication as well as client authentication. */
  readonly isServer: boolean;
}

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' } as const;

export async function makeAuthority(name: string, validity: Validity): Promise<Holder> {
  const keys = await newKeys();
  const made = await X509CertificateGenerator.createSelfSigned({
    ...{
      keys,
      name: [{ CN: [name] }],
      signingAlgorithm: ALGORITHM,
      notBefore: validity.from,
      notAfter: validity.until,
    },
    extensions: [
      new BasicConstraintsExtension(true, 0, true),
      new KeyUsagesExtension(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign, true),
      await SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return { cert: `${made.toString('pem')}\n`, key: await keyText(keys.privateKey) };
}

export async function issue(authority: Holder, subject: Subject, validity: Validity): Promise<Holder> {
  const issuer = new X509Certificate(authority.cert);
  const signingKey = await crypto.subtle.importKey('pkcs8', PemConverter.decodeFirst(authority.key), ALGORITHM, false, [
    'sign',
  ]);
  const keys = await newKeys();
  const made = await X509CertificateGenerator.create({
    ...{ subject: [{ CN: [subject.name] }], issuer: issuer.subjectName, publicKey: keys.publicKey },
    ...{ signingKey, signingAlgorithm: ALGORITHM, notBefore: validity.from, notAfter: validity.until },
    extensions: [
      new BasicConstraintsExtension(false, undefined, true),
      new KeyUsagesExtension(KeyUsageFlags.digitalSignature, true),
      new ExtendedKeyUsageExtension([
        ExtendedKeyUsage.clientAuth,
        ...(subject.isServer ? [ExtendedKeyUsage.serverAuth] : []),
      ]),
      await AuthorityKeyIdentifierExtension.create(issuer.publicKey),
      ...hostNames(subject.hosts),
    ],
  });
  return { cert: `${made.toString('pem')}\n`, key: await keyText(keys.privateKey) };
}

function hostNames(hosts: readonly string[]): readonly Extension[] {
  if (hosts.length === 0) return [];
  return [
    new SubjectAlternativeNameExtension(
      hosts.map((value) => ({ type: isIP(value) === 0 ? ('dns' as const) : ('ip' as const), value })),
    ),
  ];
}

const newKeys = (): Promise<CryptoKeyPair> => crypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);

async function keyText(key: CryptoKey): Promise<string> {
  return `${PemConverter.encode(await crypto.subtle.exportKey('pkcs8', key), 'PRIVATE KEY')}\n`;
}
