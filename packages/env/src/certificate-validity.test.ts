import type { X509Certificate } from 'node:crypto';
import { expect, test } from 'vitest';
import { CERTIFICATE_VALIDITY_TEXT, certificateValidityReason } from './certificate-validity.ts';
import { chainError } from './node/tls/certificate-errors.ts';

test('the phrases are those that released nodes send and released clients expect', () => {
  expect(CERTIFICATE_VALIDITY_TEXT).toEqual({
    expired: 'has expired',
    notValidYet: 'is not valid yet',
    notValidBefore: 'is not valid before',
  });
});

test.each([
  ['CERT_HAS_EXPIRED', '2000', '2001', 'expired'],
  ['CERT_NOT_YET_VALID', '2998', '2999', 'not-yet-valid'],
  // The certificate itself is valid, so the error concerns its CA.
  ['CERT_HAS_EXPIRED', '2000', '2999', 'expired'],
  ['CERT_NOT_YET_VALID', '2000', '2999', 'not-yet-valid'],
  ['CERT_SIGNATURE_FAILURE', '2000', '2999', undefined],
])('the message for %s with a certificate valid from %s to %s decodes as %s', (code, validFrom, validTo, reason) => {
  const message = chainError('the certificate', { validFrom, validTo } as X509Certificate, code, 'tls.ca');
  expect(certificateValidityReason(message)).toBe(reason);
});
