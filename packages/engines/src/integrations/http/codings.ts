/** An answer that was kept compressed, for a client that may not accept that: RFC 9110, section 12.5.3. */
import type { Answer } from './answer.ts';

const DECODERS = new Map([
  ['gzip', 'gunzip'],
  ['x-gzip', 'gunzip'],
  ['deflate', 'inflate'],
  ['br', 'brotliDecompress'],
  ['zstd', 'zstdDecompress'],
]);
/** They speak of the bytes as they were sent. */
const OF_CODED = ['content-encoding', 'content-digest', 'repr-digest', 'digest', 'content-md5'];

type Decoder = (bytes: Uint8Array, done: (error: Error | null, decoded: Uint8Array) => void) => void;

/**
 * Decoded, unless `accepted`, the request's `Accept-Encoding`, allows all its codings. Without that header none is allowed: such clients decode nothing. What cannot be
 * decoded here stays as it is, which is better than no answer.
 */
export async function acceptable(answer: Answer, accepted: string = ''): Promise<Answer> {
  const codings = answer.headers
    .filter(([name]) => name.toLowerCase() === 'content-encoding')
    .flatMap(([, value]) => listOf(value))
    .filter((coding) => coding !== 'identity');
  if (codings.every((coding) => allows(accepted, coding))) return answer;
  let { body } = answer;
  try {
    for (const coding of codings.reverse()) body = await decoded(body, coding);
  } catch {
    return answer;
  }
  return { ...asPlain(answer), body };
}

const asPlain = (answer: Answer): Answer => ({
  ...answer,
  headers: answer.headers.filter(([name]) => !OF_CODED.includes(name.toLowerCase())),
});

/** `fetch` decodes a body, and leaves its headers. Bun and Deno know that of the first answer only. */
export function trulyLabelled(answer: Answer, coding: string | null): Answer {
  return cannotBe(coding?.toLowerCase(), answer.body) ? asPlain(answer) : answer;
}

function cannotBe(coding: string | undefined, body: Uint8Array): boolean {
  if (coding === 'gzip' || coding === 'x-gzip') return body[0] !== 0x1f || body[1] !== 0x8b;
  // The others may begin in many ways, but are no text. Brotli makes one sign of nothing.
  const isKnown = DECODERS.has(coding ?? '') && body.length > 1;
  return isKnown && !/[^\P{Cc}\t\n\r]|\uFFFD/u.test(new TextDecoder().decode(body));
}

const listOf = (header: string): string[] => header.toLowerCase().replaceAll(/\s/g, '').split(',');

function allows(accepted: string, coding: string): boolean {
  const weights = new Map(
    listOf(accepted)
      .map((each) => each.split(';q=') as [string, string?])
      .map(([name, weight = '1']) => [name, Number(weight)]),
  );
  return (weights.get(coding) ?? weights.get('*') ?? 0) > 0;
}

function decoded(body: Uint8Array, coding: string): Promise<Uint8Array> {
  // An import would keep everything from being loaded where there is no such module.
  const zlib = globalThis.process?.getBuiltinModule?.('node:zlib') as unknown as Record<string, Decoder> | undefined;
  const decode = zlib?.[DECODERS.get(coding) ?? ''];
  return new Promise((resolve, reject) => {
    if (decode === undefined) reject(new Error(`unsupported content encoding ${coding}`));
    else decode(body, (error, bytes) => (error === null ? resolve(bytes) : reject(error)));
  });
}
