/** The body of an action. The page sends it as `text/plain`, which the usual JSON parsers of applications ignore. */
import { HttpError } from '../section.ts';
import type { Params } from '../views.ts';

/** A signal may have 512 KiB, and grows when it is escaped. */
export const BODY_MAX_BYTES: number = 4 * 2 ** 20;

const tooLarge = (): HttpError => new HttpError(413, `The request has over ${BODY_MAX_BYTES} bytes.`);

export async function readBody(chunks: AsyncIterable<Uint8Array | string> | null): Promise<string> {
  const read: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of chunks ?? []) {
    read.push(Buffer.from(chunk));
    bytes += read.at(-1)!.length;
    if (bytes > BODY_MAX_BYTES) throw tooLarge();
  }
  return Buffer.concat(read).toString();
}

/** Returns the text of a body that the application's middleware has read already. */
export function parsedBody(body: unknown): string {
  const isText = typeof body === 'string' || Buffer.isBuffer(body);
  const text = isText ? String(body) : (JSON.stringify(body) ?? '');
  if (text.length > BODY_MAX_BYTES) throw tooLarge();
  return text;
}

export function parametersIn(body: string): Params {
  try {
    const params: unknown = JSON.parse(body || '{}');
    const isObject = typeof params === 'object' && params !== null && !Array.isArray(params);
    if (isObject && Object.values(params).every((value) => typeof value === 'string')) return params as Params;
  } catch {
    // It is refused below.
  }
  throw new HttpError(400, 'The body must be a JSON object whose values are strings.');
}
