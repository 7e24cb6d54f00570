import { request } from 'node:http';
import { findAddress } from '@quorate/cluster/client';
import { Credentials, dialSecurely, type TlsOptions } from '@quorate/env/node';

interface Page {
  readonly status: number;
  readonly text: string;
}

/** Sends a GET request to a node's HTTP port. Uses `node:http` because `fetch` does not accept client certificates. */
export async function getPage(
  endpoint: string,
  path: string,
  tls: TlsOptions | undefined,
  timeoutMs: number,
): Promise<Page> {
  const { host, port } = findAddress(endpoint) ?? { host: endpoint, port: 80 };
  using credentials = tls && (await Credentials.open(tls));
  return await new Promise((resolve, reject) => {
    const asked = request({
      ...{ host, port, path, signal: AbortSignal.timeout(timeoutMs) },
      ...(credentials === undefined
        ? { agent: false }
        : { createConnection: () => dialSecurely(credentials, { host, port }) }),
    });
    // Prefer the cause: a timeout is more informative than the abort error that wraps it.
    asked.on('error', (error) => reject(error.cause instanceof Error ? error.cause : error));
    asked.on('response', (response) => {
      let text = '';
      response.setEncoding('utf8');
      response.on('data', (chunk: string) => {
        text += chunk;
      });
      response.on('error', reject);
      response.on('end', () => resolve({ status: response.statusCode ?? 0, text }));
    });
    asked.end();
  });
}
