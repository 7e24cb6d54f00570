import { ByteReader, BytesError, ByteWriter } from '@quorate/patterns/base';
import { decodeResponse, writeResponse } from '../../commands/responses.ts';
import { type Response, responseOfKind } from '../../commands/table.ts';
import { Kind } from '../../protocol/codec/kinds.ts';
import { malformed } from '../../protocol/codec/malformed.ts';
import { CoreError } from '../../protocol/errors.ts';
import type { TxnOperationResponse } from '../../protocol/requests.ts';
import { plainKeyValue } from './keys/stored-version.ts';
import { decodeInSlices } from './large-responses.ts';
import { type Sliced, WorkMeter } from './work-meter.ts';

/** The overhead counted for each response stored in a session. */
const KEPT_REPLY_BYTES = 64;

/** A shared buffer for encoding responses. */
let encoding = new ByteWriter();
/** The shared buffer is replaced after a response larger than this, to free its memory. */
const ENCODING_BYTES_MAX = 64 * 1024;

/** A response of more bytes than this can hold too many keys to decode in one piece. */
const LARGE_BYTES = 32 * 1024;

/** The response to one command. It is encoded or decoded on demand, at most once; followers usually need neither. */
export class Reply {
  #response: Response | CoreError | undefined;
  #bytes: Uint8Array | undefined;

  private constructor(response: Response | CoreError | undefined, bytes: Uint8Array | undefined) {
    this.#response = response;
    this.#bytes = bytes;
  }

  static of(response: Response | CoreError): Reply {
    return new Reply(response, undefined);
  }

  static encoded(bytes: Uint8Array): Reply {
    return new Reply(undefined, bytes);
  }

  /** The encoded response. Must not be modified. */
  get bytes(): Uint8Array {
    if (this.#bytes === undefined) {
      encoding.reset();
      writeResponse(encoding, this.#response!);
      this.#bytes = encoding.copy();
      if (this.#bytes.length > ENCODING_BYTES_MAX) encoding = new ByteWriter();
    }
    return this.#bytes;
  }

  /** Appends the encoded response to `writer`. Cheaper than `bytes` if it is needed only once. */
  writeTo(writer: ByteWriter): void {
    if (this.#bytes !== undefined) writer.raw(this.#bytes);
    else writeResponse(writer, this.#response!);
  }

  /** The response or error for a caller in this process, with copied keys and values. */
  get value(): Response | CoreError {
    this.#response ??= decodeResponse(this.#bytes!);
    return plainResponse(this.#response);
  }

  /** The encoded size if the response is already encoded and too large for `value`, and otherwise 0. */
  get largeBytes(): number {
    const length = this.#bytes?.length ?? 0;
    return length > LARGE_BYTES ? length : 0;
  }

  /** Like `value`, for a response of any size. */
  *valueInSlices(): Sliced<Response | CoreError> {
    try {
      return yield* decodeInSlices(this.bytes, new WorkMeter());
    } catch (error) {
      if (error instanceof BytesError) return malformed('answer', error) as CoreError;
      throw error;
    }
  }

  /** The error, if the command has failed. */
  get error(): CoreError | undefined {
    const response = this.#response ?? (this.#bytes![0] === Kind.error ? this.value : undefined);
    return response instanceof CoreError ? response : undefined;
  }

  /** The response's revision, or its error, without decoding any keys. */
  get outcome(): number | CoreError {
    if (this.#response === undefined && this.#bytes![0] !== Kind.error) return new ByteReader(this.#bytes!, 1).uint();
    const response = this.#response ?? this.value;
    return response instanceof CoreError ? response : response.revision;
  }

  /** Returns a form of this response that can be stored, because it references no key versions. */
  kept(): Reply {
    if (this.#response !== undefined && isSmall(this.#response)) return this;
    if (this.#response === undefined) {
      if (this.largeBytes > 0) return this;
      const decoded = decodeResponse(this.#bytes!);
      return isSmall(decoded) ? Reply.of(decoded) : this;
    }
    return Reply.encoded(this.bytes);
  }

  /**
   * The size that this response counts for in a session. It depends only on the response, so it is equal on all
   * members.
   */
  get weight(): number {
    if (this.#response !== undefined && isSmall(this.#response)) return KEPT_REPLY_BYTES;
    return KEPT_REPLY_BYTES + this.bytes.length;
  }
}

/** Whether the response is only a few numbers, and can be stored without encoding. */
function isSmall(response: Response | CoreError): boolean {
  if (response instanceof CoreError) return false;
  switch (response.kind) {
    case 'put':
      return response.prevKv === undefined;
    case 'delete-range':
      return response.prevKvs.length === 0;
    case 'range':
    case 'txn':
      return false;
    default:
      return responseOfKind(response.kind).isSmall;
  }
}

/** Copies all keys and values, so that the caller may keep and modify the response. */
export function plainResponse<T extends Response | CoreError>(response: T): T {
  if (response instanceof CoreError) return response;
  const known = response as Response;
  switch (known.kind) {
    case 'put':
    case 'range':
    case 'delete-range':
    case 'txn':
      return plainPart(known) as Response as T;
    default:
      return response;
  }
}

function plainPart(part: TxnOperationResponse): TxnOperationResponse {
  switch (part.kind) {
    case 'put':
      return part.prevKv === undefined ? part : { ...part, prevKv: plainKeyValue(part.prevKv) };
    case 'delete-range':
      return { ...part, prevKvs: part.prevKvs.map(plainKeyValue) };
    case 'range':
      return { ...part, kvs: part.kvs.map(plainKeyValue) };
    case 'txn':
      return { ...part, responses: part.responses.map(plainPart) };
  }
}
