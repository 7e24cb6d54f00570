/** What is wrong with a certificate, in words that say which one it is and what to do. Node.js names neither. */
import type { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { CERTIFICATE_VALIDITY_TEXT } from '../certificate-validity.ts';

const { expired, notValidYet, notValidBefore } = CERTIFICATE_VALIDITY_TEXT;

/** The certificate, or what this side has in its place, cannot be used. The message names it. */
export class CertificateError extends Error {
  override readonly name = 'CertificateError';
}

/** Codes of OpenSSL for a chain that does not lead to an authority that is trusted here. */
const STRANGE_AUTHORITY: ReadonlySet<string> = new Set([
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
  'CERT_SIGNATURE_FAILURE',
]);

/** As in `CN=a`: the common name, or else the names it is for. */
export function subjectOf(certificate: X509Certificate): string {
  return commonNameOf(certificate) ?? certificate.subjectAltName ?? 'nobody';
}

/** As it is, not as `subject` escapes it. Of several the last one, as etcd takes it: that is the most particular. */
export function commonNameOf(certificate: X509Certificate): string | undefined {
  const names: string | readonly string[] | undefined = certificate.toLegacyObject().subject?.CN;
  return typeof names === 'string' ? names : names?.at(-1);
}

const day = (text: string): string =>
  new Date(text).toISOString().slice(0, 'yyyy-mm-ddThh:mm'.length).replace('T', ' ');

/** Undefined while it is valid. `its`: which certificate, as a sentence begins. */
export function faultOfTime(its: string, { validFrom, validTo }: X509Certificate, nowMs: number): string | undefined {
  const clock = `the clock here says ${day(new Date(nowMs).toISOString())}`;
  if (nowMs > Date.parse(validTo)) return `${its} ${expired} on ${day(validTo)} (${clock}): renew it`;
  if (nowMs < Date.parse(validFrom)) return `${its} ${notValidBefore} ${day(validFrom)}, and ${clock}: is it wrong?`;
  return undefined;
}

/** What OpenSSL has found (`code`), in words. `trusted`: the option that names the authorities of this side. */
export function faultOfChain(its: string, certificate: X509Certificate, code: string, trusted: string): string {
  if (code === 'CERT_HAS_EXPIRED' || code === 'CERT_NOT_YET_VALID') {
    const when = code === 'CERT_HAS_EXPIRED' ? expired : notValidYet;
    // When it is not itself the one, it is that of an authority above it.
    return faultOfTime(its, certificate, Date.now()) ?? `${its} comes from an authority whose own certificate ${when}`;
  }
  if (STRANGE_AUTHORITY.has(code))
    return `${its} was issued by ${issuerOf(certificate)}, which is not trusted here: that authority's certificate belongs into ${trusted}`;
  if (code === 'INVALID_PURPOSE')
    return `${its} must not be used so: extendedKeyUsage has to name clientAuth for who calls, and serverAuth for who is called`;
  return `${its} is refused: ${code}`;
}

export function issuerOf(certificate: X509Certificate): string {
  return certificate.issuer?.replaceAll('\n', ', ') || 'somebody without a name';
}

/** Whether it is for that host or address; a common name counts when `byCommonName`, or when it names no hosts. */
export function isFor(certificate: X509Certificate, name: string, byCommonName = false): boolean {
  if (byCommonName && commonNameOf(certificate) === name) return true;
  return isIP(name) === 0 ? certificate.checkHost(name) !== undefined : certificate.checkIP(name) !== undefined;
}
