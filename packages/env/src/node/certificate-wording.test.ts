import type { X509Certificate } from 'node:crypto';
import { expect, test } from 'vitest';
import { faultOfChain, faultOfTime } from './certificate-faults.ts';

/**
 * These messages are sent in handshake refusals, which have no field for a reason. The Quorate backend in
 * packages/engines/src/quorate/client.ts, also in released clients, uses this pattern to decide whether to retry.
 */
const OUT_OF_DATE = /has expired|is not valid (?:yet|before)/;

const certificate = { validFrom: '2000-01-01', validTo: '2200-01-01', issuer: 'CN=ca' } as X509Certificate;

test('clients can recognise an out-of-date certificate by the wording of the refusal', () => {
  for (const year of [1999, 2201]) expect(faultOfTime('it', certificate, Date.UTC(year, 0))).toMatch(OUT_OF_DATE);
  for (const code of ['CERT_HAS_EXPIRED', 'CERT_NOT_YET_VALID'])
    expect(faultOfChain('it', certificate, code, 'tls.ca')).toMatch(OUT_OF_DATE);
  expect(faultOfChain('it', certificate, 'SELF_SIGNED_CERT_IN_CHAIN', 'tls.ca')).not.toMatch(OUT_OF_DATE);
});
