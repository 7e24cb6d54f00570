/** The callback of one `once()` call: how far it got, and what that means for the caller. */
import { fieldOf } from '@quorate/patterns/base';
import type { Context } from '../../runtime/context.ts';
import { isCallbackFailure, isQuorateError } from '../../runtime/errors/classify.ts';
import { EngineError, messageOf } from '../../runtime/errors/engine-error.ts';
import { awaitOutcome } from '../../runtime/handlers/outcome.ts';
import { awaitCodec } from '../../runtime/values/await-codec.ts';
import { serialise } from '../../runtime/values/format.ts';
import { resultMaxBytes } from '../../runtime/values/size.ts';
import type { Completion } from './store-result.ts';

/** Stored in place of a result that cannot be stored. It is not valid JSON, so no result can equal it. */
const UNSTORABLE = 'unkept';

export class Callback<Tx, T> {
  /** Undefined until the callback starts. */
  completion: Promise<Completion> | undefined;
  readonly #context: Context<Tx>;
  readonly #key: string;
  readonly #fn: (tx: Tx) => T | Promise<T>;
  #serialisationError: EngineError | undefined;

  constructor(context: Context<Tx>, key: string, fn: (tx: Tx) => T | Promise<T>) {
    this.#context = context;
    this.#key = key;
    this.#fn = fn;
  }

  /** Rejects only if the callback fails. A result that cannot be stored still counts as completed work. */
  run(tx: Tx): Promise<Completion> {
    const run = async (): Promise<Completion> => {
      const result = await awaitOutcome(this.#context.env, 'the callback of once()', await this.#fn(tx));
      try {
        const reply = awaitCodec(this.#context, () => this.#replyOf(result));
        return { reply: typeof reply === 'string' ? reply : await reply, fallback: UNSTORABLE };
      } catch (error) {
        return { reply: this.#unstorable(error), fallback: UNSTORABLE };
      }
    };
    this.completion = run();
    return this.completion;
  }

  /**
   * Returns the result for a reply that is now stored.
   *
   * @param outcome What to report if this call's result could not be stored.
   * @param refusal The backend's refusal of that result.
   */
  resultOf(reply: string, outcome: 'applied' | 'unknown' = 'applied', refusal?: unknown): T {
    if (reply !== UNSTORABLE) return this.#decode(reply) as T;
    const problem = this.#serialisationError ?? refusal;
    if (problem !== undefined) throw notStored(problem, outcome);
    const message = `${this.#key} completed, but its result could not be stored: it was too large, or not a storable value`;
    throw new EngineError('refused', message, { outcome: 'applied' });
  }

  /**
   * Returns the error to report when nothing was stored. The `outcome` of a Quorate error describes only the one
   * request that failed, such as the commit or a call inside the callback. The callback may have had other effects.
   */
  failureOf(error: unknown): unknown {
    if (this.completion === undefined || !isQuorateError(error)) return error;
    if ([undefined, 'unknown'].includes(fieldOf(error, 'outcome') as string)) return error;
    // Copy it, because other callers may have received the same object.
    const { message, stack, cause } = error as Error;
    const copy = Object.setPrototypeOf(new Error(message, { cause }), Object.getPrototypeOf(error));
    return Object.assign(copy, error, { stack, outcome: 'unknown' });
  }

  /** Returns the reply to store for a result. */
  serialise(result: unknown): string {
    try {
      return this.#replyOf(result);
    } catch (error) {
      return this.#unstorable(error);
    }
  }

  #replyOf(result: unknown): string {
    if (result === undefined) return '';
    const what = `the result of ${this.#key}`;
    const { values, memory } = this.#context;
    return values.seal(serialise(what, result, { maxBytes: resultMaxBytes(memory), dropsMethods: true }));
  }

  #unstorable(error: unknown): string {
    this.#serialisationError = error as EngineError;
    return UNSTORABLE;
  }

  #decode(reply: string): unknown {
    try {
      return reply === '' ? undefined : this.#context.values.decode(reply);
    } catch (cause) {
      // The work has been done, although this caller cannot read its result.
      throw isCallbackFailure(cause) ? notStored(cause) : cause;
    }
  }
}

/** The error for work that has completed, but whose result was not stored. */
export function notStored(cause: unknown, outcome: 'applied' | 'unknown' = 'applied'): EngineError {
  const { code, reason } = cause instanceof EngineError ? cause : ({ code: 'refused', reason: 'too-large' } as const);
  return new EngineError(code, messageOf(cause), { reason, outcome, cause });
}
