/** Bodies that reach their handler as a stream: they are known only afterwards, so a digest of what was read is kept with the answer. */
import type { Hash } from 'node:crypto';
import type { Readable } from 'node:stream';
import { isBytes } from '@quorate/patterns/base';

/** As much of a body as its handler had read when it answered. */
export interface UploadRead {
  readonly bytes: number;
  readonly digest: string;
  readonly isWhole: boolean;
}

const DASHES = '--';

/** As it stands in the body. Senders draw a new one each time, for the same form. */
function boundaryOf(contentType: string = ''): string | undefined {
  const [, quoted, plain] = /^multipart\/.*boundary=(?:"([^"]+)"|([^;\s]+))/i.exec(contentType) ?? [];
  const boundary = quoted ?? plain;
  return boundary && DASHES + boundary;
}

/** A form that was read whole, as bytes or text. Any other body stays as it is. */
export function withoutBoundary<Body>(body: Body, contentType: string | undefined): Body | Buffer | string {
  const boundary = boundaryOf(contentType);
  if (boundary === undefined) return body;
  if (typeof body === 'string') return body.replaceAll(boundary, DASHES);
  return isBytes(body)
    ? Buffer.from(Buffer.from(body).toString('latin1').replaceAll(boundary, DASHES), 'latin1')
    : body;
}

/** Of the first `bytesMax` bytes of a body, without the boundaries of a form. */
class Digest {
  // An import would keep everything from being loaded where there is no such module.
  readonly #hash: Hash = process.getBuiltinModule('node:crypto').createHash('sha256');
  readonly #boundary: string | undefined;
  readonly #bytesMax: number;
  #bytes = 0;
  /** May be the beginning of a boundary. */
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

  /** Looks on while the handler reads. What it gives does not keep the request from being collected. */
  follow(): () => UploadRead | undefined {
    const digest = new Digest(this.#boundary);
    const seen = { isText: false };
    tap(this.#stream, digest, seen);
    return readOf(digest, seen);
  }

  /** Reads it to its end. */
  async isSameAs(first: UploadRead): Promise<boolean> {
    const digest = new Digest(this.#boundary, first.bytes);
    for await (const chunk of this.#stream) if (Buffer.isBuffer(chunk)) digest.add(chunk);
    digest.end();
    const own = digest.read();
    return own.digest === first.digest && (!first.isWhole || own.bytes === first.bytes);
  }
}

/** A listener would set the stream flowing before its handler is there. */
function tap(stream: Readable, digest: Digest, seen: { isText: boolean }): void {
  const emit = stream.emit.bind(stream) as (event: string | symbol, ...rest: unknown[]) => boolean;
  stream.emit = (event: string | symbol, ...rest: unknown[]): boolean => {
    if (event === 'data' && Buffer.isBuffer(rest[0])) digest.add(rest[0]);
    else if (event === 'data') seen.isText = true;
    else if (event === 'end') digest.end();
    return emit(event, ...rest);
  };
}

/** Nothing for a stream that was decoded: its bytes cannot be known from its text. */
const readOf = (digest: Digest, seen: { readonly isText: boolean }) => (): UploadRead | undefined =>
  seen.isText ? undefined : digest.read();
