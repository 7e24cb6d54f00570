import { X509Certificate } from 'node:crypto';

/** What OpenSSL reads behind a certificate: SEQUENCE { trusted for SEQUENCE { serverAuth, clientAuth } }. */
const TRUSTED = Buffer.from('3016301406082b0601050507030106082b06010505070302', 'hex');
export const CERTIFICATE: RegExp = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g;

/**
 * The authorities of a PEM text, so that each is trusted by itself, as Go and Java have it. OpenSSL follows a chain up to a root, and ends at an intermediate
 * authority only when that is marked; cert-manager and Vault often hand out no more than the intermediate one. Node.js has an option for it from 20.18 on,
 * which its servers do not pass on.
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
