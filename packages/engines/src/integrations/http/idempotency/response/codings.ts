/** Replays a compressed response to a client that may not accept its encoding (RFC 9110, section 12.5.3). */
import type { HttpResponse } from './http-response.ts';

const DECODERS = new Map([
  ['gzip', 'gunzip'],
  ['x-gzip', 'gunzip'],
  ['deflate', 'inflate'],
  ['br', 'brotliDecompress'],
  ['zstd', 'zstdDecompress'],
]);
/** These headers describe the encoded bytes. */
const ENCODING_HEADERS = ['content-encoding', 'content-digest', 'repr-digest', 'digest', 'content-md5'];

type Decoder = (bytes: Uint8Array, done: (error: Error | null, decoded: Uint8Array) => void) => void;

/**
 * Decodes the body unless `acceptEncoding` allows all its codings. An absent header allows none, because such clients
 * decode nothing. A body that cannot be decoded is returned unchanged, which is better than no response.
 */
export async function forAcceptEncoding(response: HttpResponse, acceptEncoding: string = ''): Promise<HttpResponse> {
  const codings = response.headers
    .filter(([name]) => name.toLowerCase() === 'content-encoding')
    .flatMap(([, value]) => listOf(value))
    .filter((coding) => coding !== 'identity');
  if (codings.every((coding) => allows(acceptEncoding, coding))) return response;
  let { body } = response;
  try {
    for (const coding of codings.reverse()) body = await decoded(body, coding);
  } catch {
    return response;
  }
  return { ...withoutEncoding(response), body };
}

const withoutEncoding = (response: HttpResponse): HttpResponse => ({
  ...response,
  headers: response.headers.filter(([name]) => !ENCODING_HEADERS.includes(name.toLowerCase())),
});

/**
 * Removes the encoding headers from a body that `fetch` has already decoded. Bun and Deno would not do so in a replay.
 */
export function withTrueEncoding(response: HttpResponse, coding: string | null): HttpResponse {
  return isDecoded(coding?.toLowerCase(), response.body) ? withoutEncoding(response) : response;
}

function isDecoded(coding: string | undefined, body: Uint8Array): boolean {
  if (coding === 'gzip' || coding === 'x-gzip') return body[0] !== 0x1f || body[1] !== 0x8b;
  // The other codings have no fixed signature, but are never text. Brotli encodes an empty body as one character.
  const isKnown = DECODERS.has(coding ?? '') && body.length > 1;
  return isKnown && !/[^\P{Cc}\t\n\r]|\uFFFD/u.test(new TextDecoder().decode(body));
}

const listOf = (header: string): string[] => header.toLowerCase().replaceAll(/\s/g, '').split(',');

function allows(acceptEncoding: string, coding: string): boolean {
  const weights = new Map(
    listOf(acceptEncoding)
      .map((each) => each.split(';q=') as [string, string?])
      .map(([name, weight = '1']) => [name, Number(weight)]),
  );
  return (weights.get(coding) ?? weights.get('*') ?? 0) > 0;
}

function decoded(body: Uint8Array, coding: string): Promise<Uint8Array> {
  // A static import would make the whole package fail to load where this module is missing.
  const zlib = globalThis.process?.getBuiltinModule?.('node:zlib') as unknown as Record<string, Decoder> | undefined;
  const decode = zlib?.[DECODERS.get(coding) ?? ''];
  return new Promise((resolve, reject) => {
    if (decode === undefined) reject(new Error(`unsupported content encoding ${coding}`));
    else decode(body, (error, bytes) => (error === null ? resolve(bytes) : reject(error)));
  });
}
