/** One request with its response, in either version of HTTP. */
import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import type { Readable, Writable } from 'node:stream';
import { KV_LIMITS, KvError } from '@quorate/cluster/kv';

/** The largest commit, with room for the encoding. */
const BODY_BYTES_MAX = KV_LIMITS.commitBytes + 128 * 1024;
const BODY_TIMEOUT_MS = 30_000;

export type Request = Readable & Pick<IncomingMessage, 'headers' | 'method' | 'url' | 'aborted'>;
export type Response = Writable & { writeHead(status: number, headers: OutgoingHttpHeaders): unknown };

export function send(response: Response, status: number, type: string, body: Buffer): void {
  response.writeHead(status, { 'content-type': type, 'content-length': body.length, 'cache-control': 'no-store' });
  response.end(body);
}

export const sendText = (response: Response, status: number, text: string): void =>
  send(response, status, 'text/plain; charset=utf-8', Buffer.from(text));

/** Rejects as soon as the body is too long or too slow. The rest of it is discarded. */
export function receiveBody(request: Request): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let length = 0;
    const timer = setTimeout(() => request.destroy(), BODY_TIMEOUT_MS);
    const abandon = (): void => {
      clearTimeout(timer);
      reject(new KvError('aborted', 'the request ended before its body did'));
    };
    if (request.destroyed || request.aborted) return abandon();
    request.on('data', (chunk: Buffer) => {
      length += chunk.length;
      if (length <= BODY_BYTES_MAX) chunks.push(chunk);
      else reject(new KvError('too-large', `the request exceeds the limit of ${BODY_BYTES_MAX} bytes`));
    });
    request.on('end', () => {
      clearTimeout(timer);
      resolve(Buffer.concat(chunks));
    });
    // HTTP/2 ends the body of a stream that was reset, and a truncated commit could still be a valid message.
    request.on('aborted', abandon).on('error', abandon).on('close', abandon);
  });
}
