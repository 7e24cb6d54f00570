import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { Credentials } from '@quorate/env/node';
import { quorateScript } from './processes.ts';

/** Certificates for three local nodes and one client, all signed by the same CA. */
export interface Certificates {
  /** For each node, the directory that contains `tls.crt`, `tls.key` and `ca.crt`. */
  readonly nodes: readonly string[];
  readonly client: Credentials;
}

/** Generates the certificates in `directory` with `quorate certs`. */
export async function makeCertificates(directory: string): Promise<Certificates> {
  const names = ['n0', 'n1', 'n2'];
  const subjects = names.map((name) => `${name}=127.0.0.1`);
  execFileSync(process.execPath, [quorateScript, 'certs', ...subjects, '--directory', directory], { stdio: 'ignore' });
  return {
    nodes: names.map((name) => join(directory, name)),
    client: await Credentials.open({ directory: join(directory, 'client') }),
  };
}
