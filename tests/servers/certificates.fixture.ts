import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export interface Certificate {
  readonly certFile: string;
  readonly keyFile: string;
  readonly cert: Buffer;
  readonly key: Buffer;
}

/** A certificate authority for one test, with its own directory. */
export class Authority {
  readonly #directory: string;
  readonly #own: Certificate;

  constructor(directory: string) {
    this.#directory = directory;
    const options = ['-x509', '-days', '2', '-subj', '/CN=authority'];
    openssl(directory, 'req', ...options, ...NEW_KEY, '-keyout', 'ca.key', '-out', 'ca.crt');
    this.#own = read(directory, 'ca');
  }

  get ca(): Buffer {
    return this.#own.cert;
  }

  get caFile(): string {
    return this.#own.certFile;
  }

  /**
   * Issues a certificate for `names`, such as `IP:127.0.0.1,DNS:localhost`. `uses` restricts the extended key usage,
   * for example to `clientAuth`. By default it is unrestricted.
   */
  issue(
    file: string,
    names: string,
    { days = 2, uses }: { readonly days?: number; readonly uses?: string } = {},
  ): Certificate {
    openssl(
      this.#directory,
      'req',
      '-subj',
      `/CN=${file}`,
      ...NEW_KEY,
      '-keyout',
      `${file}.key`,
      '-out',
      `${file}.csr`,
    );
    const usage = uses === undefined ? '' : `extendedKeyUsage=${uses}\n`;
    writeFileSync(join(this.#directory, `${file}.ext`), `subjectAltName=${names}\n${usage}`);
    const by = ['-CA', 'ca.crt', '-CAkey', 'ca.key', '-CAcreateserial', '-extfile', `${file}.ext`];
    openssl(this.#directory, 'x509', '-req', '-in', `${file}.csr`, ...by, '-days', String(days), '-out', `${file}.crt`);
    return read(this.#directory, file);
  }
}

const NEW_KEY = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes'];

function openssl(directory: string, ...words: string[]): void {
  execFileSync('openssl', words, { cwd: directory, stdio: ['ignore', 'ignore', 'pipe'] });
}

function read(directory: string, file: string): Certificate {
  const [certFile, keyFile] = [join(directory, `${file}.crt`), join(directory, `${file}.key`)];
  return { certFile, keyFile, cert: readFileSync(certFile), key: readFileSync(keyFile) };
}
