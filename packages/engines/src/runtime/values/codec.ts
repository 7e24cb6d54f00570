/**
 * Transforms every stored value of the application, usually to encrypt it. Both functions are synchronous, and `encode`
 * may return another text each time. They run without an async context. Names, ids and keys are not encoded.
 *
 * Nor are times, states, trace contexts and warnings. On Redis, the values of stores, presence and channels are
 * encoded, and stores of the types `set`, `text` and `counter` are refused.
 * A schedule's input and context are encoded again whenever it starts work.
 *
 * If `encode` throws, the reason is `unencodable`. The result of a job or of `once()` waits ten seconds for it to work
 * again, and is otherwise not stored. If `decode` throws, or the process has no codec, the reason is `undecodable`:
 * - The attempt of a job, an event or an outbox message fails. A run is retried for about an hour, and is then stuck.
 * - A saga stays open, is not compensated, and resumes once the key is back.
 * - Calls for a stored result, an actor or settings reject. Open settings keep their values.
 * - A cached value counts as missing.
 * - `get()` and listings return an {@link EncodedValue}. An event from `stream.read()` throws when you read its `body`.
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
