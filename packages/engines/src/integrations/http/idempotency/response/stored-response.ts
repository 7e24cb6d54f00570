import type { UploadRead } from '../request-body/uploads.ts';
import type { HttpResponse } from './http-response.ts';

/** It is stored as JSON, with the body in base64. Do not rename its fields. */
export interface StoredResponse extends HttpResponse {
  readonly upload?: UploadRead | undefined;
  /** A digest of the first request's credentials. Absent if it had a `sender`, or was stored by an earlier version. */
  readonly caller?: string | undefined;
}

const UNSTORED_HEADERS = [
  // These describe the connection.
  ...['connection', 'http2-settings', 'keep-alive', 'proxy-connection', 'te', 'transfer-encoding', 'upgrade'],
  // These are computed for each response.
  ...['content-length', 'date', 'trailer'],
];

const isStored = ([name]: readonly [string, string]): boolean => !UNSTORED_HEADERS.includes(name.toLowerCase());

export const storedForm = ({ status, headers, body, upload, caller }: StoredResponse): string =>
  JSON.stringify({
    status,
    headers: headers.filter(isStored),
    body: Buffer.from(body).toString('base64'),
    upload,
    caller,
  });

/** Returns the stored response, marked as a replay. */
export function replayOf(text: string): StoredResponse {
  const { status, headers, body, upload, caller } = JSON.parse(text) as Omit<StoredResponse, 'body'> & { body: string };
  return {
    status,
    headers: [...headers.filter(isStored), ['idempotent-replayed', 'true']],
    body: Buffer.from(body, 'base64'),
    upload,
    caller,
  };
}
