/**
 * Transforms every stored value of the application, usually to encrypt it. Both functions are synchronous, and `encode`
 * may return another text each time. They run without an async context. Names, ids and keys are not encoded.
 *
 * @example
 * postgres(pool, { codec: { encode: (text) => encrypt(text), decode: (text) => decrypt(text) } });
 */
export interface Codec {
  /** Returns the text to store. If it throws, the call that stores the value rejects, and can be retried. */
  encode(text: string): string;
  /** Returns the text that `encode` received. If it throws, the job, run or event with this value is retried. */
  decode(text: string): string;
}

/** Takes the place of a value in `get()`, listings and tools if the process has no codec that can decode it. */
export class EncodedValue {
  /** What the codec's `encode` returned. */
  readonly encoded: string;

  /** @internal */
  constructor(encoded: string) {
    this.encoded = encoded;
  }
}

/** Takes the place of a text that cannot be decoded, such as an error message. */
export const ENCODED_TEXT = '[encoded]';
