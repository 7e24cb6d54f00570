import { X509Certificate } from 'node:crypto';

/** OpenSSL trust settings, appended to a certificate: SEQUENCE { trusted for SEQUENCE { serverAuth, clientAuth } }. */
const TRUSTED = Buffer.from('3016301406082b0601050507030106082b06010505070302', 'hex');
export const CERTIFICATE: RegExp = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g;

/**
 * Marks the CA certificates in a PEM text as trust anchors, so that an intermediate CA is trusted without its root, as
 * in Go and Java. OpenSSL otherwise requires a chain up to a root, but cert-manager and Vault often provide only the
 * intermediate. Node.js has an option for this, but its servers do not pass it on.
 */
export function asTrustAnchors(text: string): string {
  const all = (text.match(CERTIFICATE) ?? []).map((block) => new X509Certificate(block));
  return text.replace(CERTIFICATE, (block) => {
    const one = new X509Certificate(block);
    if (!one.ca || all.some((other) => one.checkIssued(other))) return block;
    const lines = Buffer.concat([one.raw, TRUSTED])
      .toString('base64')
      .match(/.{1,64}/g)!;
    return ['-----BEGIN TRUSTED CERTIFICATE-----', ...lines, '-----END TRUSTED CERTIFICATE-----'].join('\n');
  });
}
