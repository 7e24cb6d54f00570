import { fileURLToPath } from 'node:url';
import type { TlsOptions } from './credentials.ts';

export const pathOf = (file: string): string =>
  fileURLToPath(new URL(`testdata/certificates/${file}`, import.meta.url));

/**
 * Until 2120 `node` is for 127.0.0.1, ::1 and localhost, and `client` for nobody's calls. `old` ended in 2021, `early` begins in 2119, `stranger` is of another
 * authority. `below` is like `node`, of the authority `middle.crt`, whose root is in no file; its common names are `Users` and `Doe, Zoë`.
 */
export function certificate(name: 'node' | 'client' | 'old' | 'early' | 'stranger' | 'below'): TlsOptions {
  return { cert: pathOf(`${name}.crt`), key: pathOf(`${name}.key`), ca: pathOf('ca.crt') };
}
