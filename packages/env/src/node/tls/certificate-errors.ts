/** Builds certificate error messages that name the certificate and the remedy. Those of Node.js do neither. */
import type { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { CERTIFICATE_VALIDITY_TEXT } from '../../certificate-validity.ts';

const { expired, notValidYet, notValidBefore } = CERTIFICATE_VALIDITY_TEXT;

/** A certificate or private key cannot be used. The message says which one and why. */
export class CertificateError extends Error {
  override readonly name = 'CertificateError';
}

/** OpenSSL error codes for a chain that does not lead to a trusted CA. */
const UNTRUSTED_CA_CODES: ReadonlySet<string> = new Set([
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
  'CERT_SIGNATURE_FAILURE',
]);

/** Returns a name for messages: the common name, or else the subject alternative names. */
export function subjectOf(certificate: X509Certificate): string {
  return commonNameOf(certificate) ?? certificate.subjectAltName ?? 'an unnamed subject';
}

/** Returns the unescaped common name. If there are several, it returns the last and most specific one, as etcd does. */
export function commonNameOf(certificate: X509Certificate): string | undefined {
  const names: string | readonly string[] | undefined = certificate.toLegacyObject().subject?.CN;
  return typeof names === 'string' ? names : names?.at(-1);
}

const day = (text: string): string =>
  new Date(text).toISOString().slice(0, 'yyyy-mm-ddThh:mm'.length).replace('T', ' ');

/**
 * Returns an error message if the certificate has expired or is not yet valid. The message starts with `description`,
 * which names the certificate.
 */
export function validityError(
  description: string,
  { validFrom, validTo }: X509Certificate,
  nowMs: number,
): string | undefined {
  const clock = `the local time is ${day(new Date(nowMs).toISOString())}`;
  if (nowMs > Date.parse(validTo)) return `${description} ${expired} on ${day(validTo)} (${clock}): renew it`;
  if (nowMs < Date.parse(validFrom))
    return `${description} ${notValidBefore} ${day(validFrom)}, and ${clock}: check the system clock`;
  return undefined;
}

/** Turns an OpenSSL verification error `code` into a message. `trusted` names the option that holds the trusted CAs. */
export function chainError(description: string, certificate: X509Certificate, code: string, trusted: string): string {
  if (code === 'CERT_HAS_EXPIRED' || code === 'CERT_NOT_YET_VALID') {
    const when = code === 'CERT_HAS_EXPIRED' ? expired : notValidYet;
    // If the certificate itself is within its validity period, the problem is a CA certificate in its chain.
    return (
      validityError(description, certificate, Date.now()) ??
      `${description} was issued by a CA whose own certificate ${when}`
    );
  }
  if (UNTRUSTED_CA_CODES.has(code))
    return `${description} was issued by ${issuerOf(certificate)}, which is not trusted here: add that CA's certificate to ${trusted}`;
  if (code === 'INVALID_PURPOSE')
    return `${description} is not valid for this purpose: extendedKeyUsage must include clientAuth for a client and serverAuth for a server`;
  return `${description} was rejected: ${code}`;
}

export function issuerOf(certificate: X509Certificate): string {
  return certificate.issuer?.replaceAll('\n', ', ') || 'an unnamed issuer';
}

/**
 * Checks whether the certificate is valid for a host name or IP address. The common name is considered if
 * `byCommonName` is set or the certificate lists no DNS names.
 */
export function matchesName(certificate: X509Certificate, name: string, byCommonName = false): boolean {
  if (byCommonName && commonNameOf(certificate) === name) return true;
  return isIP(name) === 0 ? certificate.checkHost(name) !== undefined : certificate.checkIP(name) !== undefined;
}
