/** Why a certificate is outside its validity period. */
export type CertificateValidityReason = 'expired' | 'not-yet-valid';

/**
 * The phrases by which a TLS error message says that a certificate is outside its validity period.
 *
 * They are part of the wire format. A node that rejects a client's certificate sends only the code `not-trusted` and
 * the message, and clients of all releases look for these phrases to decide whether to retry. Do not reword them.
 */
export const CERTIFICATE_VALIDITY_TEXT = {
  expired: 'has expired',
  notValidYet: 'is not valid yet',
  notValidBefore: 'is not valid before',
} as const;

/** Decodes the message of a `not-trusted` error. Returns `undefined` if the validity period is not the cause. */
export function certificateValidityReason(message: string): CertificateValidityReason | undefined {
  const { expired, notValidYet, notValidBefore } = CERTIFICATE_VALIDITY_TEXT;
  if (message.includes(expired)) return 'expired';
  return message.includes(notValidYet) || message.includes(notValidBefore) ? 'not-yet-valid' : undefined;
}
