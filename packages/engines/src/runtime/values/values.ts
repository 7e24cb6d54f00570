/** Converts the application's values to the text that a backend stores, and back. Get it from `context.values`. */
import { reasonOf } from '@quorate/patterns/base';
import { isCallbackFailure } from '../errors/classify.ts';
import { EngineError, invalid, shown, truncate } from '../errors/engine-error.ts';
import type { ErrorDetails } from '../errors/error-details.ts';
import { withoutAsyncContext } from '../process/async-context.ts';
import { type Codec, ENCODED_TEXT, EncodedValue } from './codec.ts';
import {
  ACCEPTED,
  deserialise,
  type Envelope,
  envelopeIn,
  envelopeText,
  isEnvelope,
  reviveTyped,
  serialise,
} from './format.ts';
import type { ValueRules } from './normalise.ts';
import { isPlainJson } from './plain-json.ts';
import { checkSize } from './size.ts';

/**
 * What happens to a value that cannot be decoded. `decode` throws, and is for values that the application acts on.
 * `inspect` returns an {@link EncodedValue}, and is for values that are only shown.
 */
export type Reading = 'decode' | 'inspect';

const REFUSAL_MAX_LENGTH = 500;

/** Is told how each value of the application will be stored. */
export interface CodecObserver {
  readonly refusesPlainText: boolean;
  onEncoded(): void;
  /** Throws if the value must not be stored. */
  onPlainText(): void;
  /** Calls `send` once it is known that the values so far may be stored. Calls keep their order. */
  beforeWrite<T>(send: () => Promise<T>): Promise<T>;
}

/** These reveal hardly more than the name of a signal, which is never encoded. */
export const isTrivial = (value: unknown): boolean =>
  value === undefined || value === null || typeof value === 'boolean';
const TRIVIAL_TEXTS: readonly string[] = ['null', 'true', 'false'];

export class Values {
  observer: CodecObserver | undefined;
  readonly #codec: Codec | undefined;

  constructor(codec?: Codec) {
    this.#codec = codec;
  }

  get hasCodec(): boolean {
    return this.#codec !== undefined;
  }

  /**
   * Returns JSON text of at most `maxBytes`. Throws `invalid-argument` if the value is undefined or cannot be stored.
   *
   * @param what The name of the value in error messages.
   * @param convertsInstances See {@link ValueRules}.
   */
  encode(what: string, value: unknown, maxBytes: number, convertsInstances: boolean = false): string {
    const text = this.#textOf(what, value, { maxBytes, convertsInstances });
    return this.#codec === undefined ? text : checkSize(`${what}, once encoded,`, text, maxBytes);
  }

  /**
   * Like `encode`, for the result of work that must not run again. If the result cannot be stored, the text records
   * why, and `decode` throws that with the outcome `applied`. It throws only if the codec fails.
   */
  encodeResult(what: string, value: unknown, maxBytes: number): string | undefined {
    try {
      return value === undefined ? undefined : this.encode(what, value, maxBytes, true);
    } catch (error) {
      if (isCallbackFailure(error)) throw error;
      return this.encodeRefusal(error as EngineError);
    }
  }

  /** Returns the text to store in place of a result. Never throws. */
  encodeRefusal({ reason, message }: EngineError): string {
    // The message may quote the value's keys, or an error of the application.
    const text = this.encodeText(truncate(message, REFUSAL_MAX_LENGTH));
    return refusedResult(text, reason === 'too-large' ? reason : undefined);
  }

  /** Encodes a stored value again, so that a copy of it does not depend on an earlier key. Throws like `decode`. */
  reseal(text: string): string {
    return this.#codec === undefined ? text : this.seal(this.unseal(text));
  }

  /** Returns a stored value. Throws `refused` with the reason `undecodable` if the codec is missing or fails. */
  decode(text: string | undefined): unknown {
    if (text === undefined) return undefined;
    return isEnvelope(text) ? this.#open(envelopeIn(text), 'decode') : JSON.parse(text);
  }

  /** Like `decode`, but returns an {@link EncodedValue} instead of throwing, and undefined for a refused result. */
  inspect(text: string | undefined): unknown {
    if (text === undefined) return undefined;
    return isEnvelope(text) ? this.#open(envelopeIn(text), 'inspect') : JSON.parse(text);
  }

  /** Encodes a text that is not stored as JSON, such as an error message. Never throws. */
  encodeText(text: string): string {
    if (this.observer?.refusesPlainText === true) return 'this process has no codec to encode the text';
    try {
      return this.#codec === undefined ? text : this.seal(JSON.stringify(text));
    } catch {
      return 'the codec failed to encode this text';
    }
  }

  /** The inverse of `encodeText`. Returns `[encoded]` if it cannot be decoded. */
  inspectText<T extends string | undefined>(stored: T): T | string {
    if (stored === undefined || !isEnvelope(stored)) return stored;
    try {
      return String(this.decode(stored));
    } catch {
      return ENCODED_TEXT;
    }
  }

  /**
   * Prepares a record of Quorate's own for `JSON.stringify`. Each of `fields` holds a value of the application. Unless
   * that is plain JSON and there is no codec, its envelope is stored under the field's name with `$` in front.
   */
  pack<T extends object>(record: T, fields: readonly string[]): T {
    let packed = record as Record<string, unknown>;
    for (const field of fields) {
      const value = packed[field];
      if (value === undefined) continue;
      if (this.#codec === undefined && isPlainJson(value, ACCEPTED.maxBytes, ACCEPTED.depthMax)) {
        if (!isTrivial(value)) this.observer?.onPlainText();
        continue;
      }
      const text = this.#textOf(field, value, ACCEPTED);
      if (isEnvelope(text)) packed = { ...packed, [field]: undefined, [`$${field}`]: envelopeIn(text) };
    }
    return packed as T;
  }

  /** The inverse of `pack`, for a parsed record. */
  unpack<T extends object>(record: T, fields: readonly string[], reading: Reading = 'decode'): T {
    let unpacked = record as Record<string, unknown>;
    for (const field of fields) {
      if (unpacked[`$${field}`] === undefined) continue;
      const { [`$${field}`]: envelope, ...others } = unpacked;
      unpacked = { ...others, [field]: this.#open(envelope as Envelope, reading) };
    }
    return unpacked as T;
  }

  /** For a write that passes through no port of the backend. See {@link CodecObserver}. */
  beforeWrite<T>(send: () => Promise<T>): Promise<T> {
    return this.observer?.beforeWrite(send) ?? send();
  }

  /** Applies the codec, if there is one, to a result of `serialise`. */
  seal(text: string): string {
    const codec = this.#codec;
    if (codec === undefined) {
      if (!TRIVIAL_TEXTS.includes(text)) this.observer?.onPlainText();
      return text;
    }
    this.observer?.onEncoded();
    try {
      return envelopeText({
        encodedValue: checkText(
          'encode',
          withoutAsyncContext(() => codec.encode(text)),
        ),
      });
    } catch (cause) {
      const message = `the codec failed to encode a value: ${reasonOf(cause)}`;
      throw new EngineError('refused', message, { reason: 'unencodable', outcome: 'not-applied', cause });
    }
  }

  /** The inverse of `seal`. Throws like `decode`. */
  unseal(text: string): string {
    const encoded = isEnvelope(text) ? envelopeIn(text).encodedValue : undefined;
    return encoded === undefined ? text : this.#decoded(encoded, checkedJson);
  }

  #textOf(what: string, value: unknown, rules: ValueRules): string {
    if (value instanceof EncodedValue) return envelopeText({ encodedValue: value.encoded });
    return this.seal(serialise(what, value, rules));
  }

  #open(envelope: Envelope, reading: Reading): unknown {
    const { typedValue, encodedValue, refusedValue } = envelope;
    if (typedValue !== undefined) return reviveTyped(envelope);
    if (refusedValue !== undefined) {
      if (reading === 'inspect') return undefined;
      const message = `the work has completed, but its result was not stored: ${this.inspectText(refusedValue.message)}`;
      throw new EngineError('invalid-argument', message, { reason: refusedValue.reason, outcome: 'applied' });
    }
    try {
      return this.#decoded(encodedValue!, deserialise);
    } catch (error) {
      if (reading === 'decode') throw error;
      return new EncodedValue(encodedValue!);
    }
  }

  #decoded<T>(encoded: string, parse: (text: string) => T): T {
    const codec = this.#codec;
    if (codec === undefined)
      throw undecodable('a stored value is encoded: pass the codec that stored it to the backend function');
    try {
      return parse(
        checkText(
          'decode',
          withoutAsyncContext(() => codec.decode(encoded)),
        ),
      );
    } catch (cause) {
      // A parser's message would quote the decoded text.
      if (cause instanceof SyntaxError) throw undecodable('the codec did not return the text that it had encoded');
      throw undecodable(`the codec failed to decode a stored value: ${reasonOf(cause)}`, cause);
    }
  }
}

/** Returns the text to store in place of a result. */
export const refusedResult = (message: string, reason?: 'too-large'): string =>
  envelopeText({ refusedValue: { message, reason } });

/** For data that leaves Quorate or never reaches a backend. */
export const WITHOUT_CODEC: Values = new Values();

const undecodable = (message: string, cause?: unknown): EngineError =>
  new EngineError('refused', message, { reason: 'undecodable', cause });

function checkedJson(text: string): string {
  JSON.parse(text);
  return text;
}

function checkText(method: keyof Codec, text: unknown): string {
  if (typeof text === 'string') return text;
  // An async function's rejection would otherwise end the process.
  if (text instanceof Promise) text.catch(() => {});
  const kind = text instanceof Promise ? 'a Promise' : typeof text === 'object' ? 'an object' : shown(text);
  throw invalid(`codec.${method}() must return a string synchronously, not ${kind}`);
}

/** Replaces stored error details that could not be decoded. */
export const readableError = (details: ErrorDetails): ErrorDetails =>
  details instanceof EncodedValue ? { name: 'Error', message: ENCODED_TEXT } : details;

/** Replaces a stored text that could not be decoded. */
export const readableText = <T extends string | undefined>(text: T): T | string =>
  (text as unknown) instanceof EncodedValue ? ENCODED_TEXT : text;
