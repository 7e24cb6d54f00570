/**
 * Request bodies that the handler reads as a stream. Their content is known only afterwards, so a digest of what was
 * read is stored with the response.
 */
import type { Hash } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';
import type { Readable } from 'node:stream';
import { isBytes } from '@quorate/patterns/base';

/** The part of a body that the handler had read when it responded. This is stored, so do not rename its fields. */
export interface UploadRead {
  readonly bytes: number;
  readonly digest: string;
  readonly isWhole: boolean;
  /** The client disconnected during the upload, so a different body may still be the same request. */
  readonly mayBeCut?: boolean;
}

/** Marks an interrupted upload. The stored response then applies only to a body of exactly these bytes. */
export const asPossiblyCut = (read: UploadRead | undefined): UploadRead | undefined =>
  read && { ...read, isWhole: true, mayBeCut: true };

/** In HTTP/2, `Content-Type` may be the only sign of a body. */
export const announcesBody = (headers: IncomingHttpHeaders): boolean =>
  'content-length' in headers
    ? headers['content-length'] !== '0'
    : 'transfer-encoding' in headers || 'content-type' in headers;

const DASHES = '--';
const PARAMETER = /[;,\s]([\w-]+)=(?:"([^"]+)"|((?:(?!,boundary=)[^;\s])+))/gi;

/** Returns the multipart boundary as it appears in the body. Clients choose a new one for each retry. */
function boundaryOf(contentType: string = ''): string | undefined {
  if (!/^multipart\//i.test(contentType)) return undefined;
  const parameters = [...contentType.matchAll(PARAMETER)];
  const [, , quoted, plain] = parameters.findLast(([, name]) => name!.toLowerCase() === 'boundary') ?? [];
  const boundary = quoted ?? plain;
  return boundary && DASHES + boundary;
}

/** Removes the boundaries from a multipart body of bytes or text. Other bodies are returned unchanged. */
export function withoutBoundary<Body>(body: Body, contentType: string | undefined): Body | Buffer | string {
  const boundary = boundaryOf(contentType);
  if (boundary === undefined) return body;
  if (typeof body === 'string') return body.replaceAll(boundary, DASHES);
  return isBytes(body)
    ? Buffer.from(Buffer.from(body).toString('latin1').replaceAll(boundary, DASHES), 'latin1')
    : body;
}

/** Hashes the first `bytesMax` bytes of a body, without its multipart boundaries. */
class Digest {
  // A static import would make the whole package fail to load where this module is missing.
  readonly #hash: Hash = process.getBuiltinModule('node:crypto').createHash('sha256');
  readonly #boundary: string | undefined;
  readonly #bytesMax: number;
  #bytes = 0;
  /** The last bytes, which are not hashed yet because they may be the start of a boundary. */
  #tail = '';
  #isWhole = false;

  constructor(boundary: string | undefined, bytesMax: number = Number.POSITIVE_INFINITY) {
    this.#boundary = boundary;
    this.#bytesMax = bytesMax;
  }

  add(chunk: Buffer): void {
    if (this.#boundary === undefined) return this.#count(chunk);
    const pieces = (this.#tail + chunk.toString('latin1')).split(this.#boundary);
    const last = pieces.pop()!;
    const sure = Math.max(0, last.length - this.#boundary.length + 1);
    this.#tail = last.slice(sure);
    this.#count(Buffer.from([...pieces, last.slice(0, sure)].join(DASHES), 'latin1'));
  }

  end(): void {
    this.#count(Buffer.from(this.#tail, 'latin1'));
    this.#isWhole = true;
  }

  readonly read = (): UploadRead => ({
    bytes: this.#bytes,
    digest: this.#hash.copy().digest('hex'),
    isWhole: this.#isWhole,
  });

  #count(bytes: Buffer): void {
    this.#hash.update(bytes.subarray(0, Math.max(0, this.#bytesMax - this.#bytes)));
    this.#bytes += bytes.length;
  }
}

export class Upload {
  readonly #stream: Readable;
  readonly #boundary: string | undefined;

  constructor(stream: Readable, contentType: string | undefined) {
    this.#stream = stream;
    this.#boundary = boundaryOf(contentType);
  }

  /** Hashes what the handler reads. The returned function does not prevent the request's garbage collection. */
  follow(): () => UploadRead | undefined {
    const digest = new Digest(this.#boundary);
    const seen = { isUnknown: false };
    tap(this.#stream, digest, seen);
    return readOf(digest, seen);
  }

  /** Consumes the stream. */
  async isSameAs(first: UploadRead): Promise<boolean> {
    const digest = new Digest(this.#boundary, first.bytes);
    for await (const chunk of this.#stream) digest.add(bytesOf(chunk, this.#stream) ?? Buffer.alloc(0));
    digest.end();
    const own = digest.read();
    return own.digest === first.digest && (!first.isWhole || own.bytes === first.bytes);
  }
}

/** Returns undefined if the bytes cannot be recovered from a string: they were invalid UTF-8, or a split character. */
function bytesOf(chunk: unknown, { readableEncoding: encoding }: Readable): Buffer | undefined {
  if (typeof chunk !== 'string') return Buffer.isBuffer(chunk) ? chunk : undefined;
  const isExact = encoding === 'latin1' || (encoding === 'utf8' && !/[\ufffd\p{Surrogate}]/u.test(chunk));
  return isExact ? Buffer.from(chunk, encoding) : undefined;
}

/** Wraps `emit`, because a `data` listener would start the stream before the handler is ready. */
function tap(stream: Readable, digest: Digest, seen: { isUnknown: boolean }): void {
  const emit = stream.emit.bind(stream) as (event: string | symbol, ...rest: unknown[]) => boolean;
  const unshift = stream.unshift.bind(stream);
  /** The number of bytes that were unshifted, and so will be emitted a second time. */
  let putBack = 0;
  stream.unshift = (chunk: unknown, encoding?: BufferEncoding): void => {
    if (isBytes(chunk) && stream.readableEncoding === null) putBack += chunk.length;
    else seen.isUnknown = true;
    unshift(chunk, encoding);
  };
  stream.emit = (event: string | symbol, ...rest: unknown[]): boolean => {
    const bytes = event === 'data' ? bytesOf(rest[0], stream) : undefined;
    if (bytes !== undefined) {
      digest.add(bytes.subarray(putBack));
      putBack = Math.max(0, putBack - bytes.length);
    } else if (event === 'data') seen.isUnknown = true;
    else if (event === 'end') digest.end();
    return emit(event, ...rest);
  };
}

const readOf = (digest: Digest, seen: { readonly isUnknown: boolean }) => (): UploadRead | undefined =>
  seen.isUnknown ? undefined : digest.read();
