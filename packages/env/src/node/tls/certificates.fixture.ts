import { fileURLToPath } from 'node:url';
import type { TlsOptions } from './credentials.ts';

export const pathOf = (file: string): string =>
  fileURLToPath(new URL(`testdata/certificates/${file}`, import.meta.url));

/**
 * Returns the TLS options for a test certificate:
 * - `node`: valid until 2120 for 127.0.0.1, ::1 and localhost.
 * - `client`: valid until 2120, for client use only.
 * - `old`: expired in 2021. `early`: valid from 2119. `stranger`: issued by another CA.
 * - `below`: like `node`, issued by the intermediate CA `middle.crt`, whose root is not available. Its common names are
 *   `Users` and `Doe, Zoë`.
 */
export function certificate(name: 'node' | 'client' | 'old' | 'early' | 'stranger' | 'below'): TlsOptions {
  return { cert: pathOf(`${name}.crt`), key: pathOf(`${name}.key`), ca: pathOf('ca.crt') };
}
