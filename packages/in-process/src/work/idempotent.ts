import { fieldOf } from '@quorate/patterns/base';
import { IdempotencyKeys } from '@quorate/patterns/transactions';
import { callable, checkFunction, checkOptions, count, positive, type Rules, runtime } from '../platform/options.ts';
import { throwIfNotOk } from '../platform/response-error.ts';
import { type RuntimeOptions, runtimeOf } from '../platform/runtime.ts';
import { cloneIfResponse } from '../resilience/clone-response.ts';

/** Options of {@link idempotent}. */
export interface IdempotentOptions extends RuntimeOptions {
  /** How long a result is kept, in milliseconds. It should exceed the time in which clients retry. Default 24 hours. */
  readonly keepMs?: number | undefined;
  /** Maximum number of stored results. The oldest is evicted first. Default 100,000. */
  readonly keysMax?: number | undefined;
  /**
   * Decides whether work that failed may run again for the same key. By default it may if the error has `outcome:
   * 'not-applied'`, as rejections by limiters and circuit breakers do. Use one key per side effect, because that
   * outcome describes only the call that threw.
   */
  readonly mayRepeat?: ((error: unknown) => boolean) | undefined;
}

/**
 * Runs `work` unless `key` has been seen. A duplicate gets the first call's result or error, waiting for it if needed.
 */
export type Idempotent = <T>(key: string, work: () => PromiseLike<T> | T) => Promise<T>;

type Reply = { readonly isError: false; readonly value: unknown } | { readonly isError: true; readonly value: unknown };

const RULES: Rules<IdempotentOptions> = { env: runtime, keepMs: positive, keysMax: count, mayRepeat: callable };

/**
 * Creates an in-process store of idempotency keys. Work runs once per key, and duplicates get the same result or error.
 * Use different keys for different operations.
 *
 * @example
 * const once = idempotent();
 * const receipt = await once('order:7:charge', () => charge(order));
 */
export function idempotent(options: IdempotentOptions = {}): Idempotent {
  checkOptions('idempotent', options, RULES);
  const { clock } = runtimeOf(options);
  const { keepMs, keysMax = 100_000, mayRepeat = hadNoEffect } = options;
  const keys = new IdempotencyKeys<Reply>({
    keysMax,
    whenFull: 'forget-oldest',
    // Never expire a key in progress: duplicates are waiting for its result.
    abandonMs: Number.POSITIVE_INFINITY,
    ...(keepMs === undefined ? {} : { keepMs }),
  });
  const inFlight = new Map<string, Promise<Reply>>();

  const execute = async (key: string, ticket: number, work: () => unknown): Promise<Reply> => {
    const { reply, isForgotten } = await replyOf(work, mayRepeat);
    inFlight.delete(key);
    if (isForgotten) keys.release(key, ticket);
    else keys.record(key, ticket, reply, clock.monotonic());
    return reply;
  };

  const replyTo = (key: string, work: () => unknown): Reply | Promise<Reply> => {
    const verdict = keys.receive(key, '', clock.monotonic());
    if (verdict.kind === 'replay') return verdict.reply;
    if (verdict.kind === 'full')
      throw new RangeError(`idempotent: keysMax (${keysMax}) requests are in progress; try again later`);
    if (verdict.kind !== 'new') return inFlight.get(String(key))!;
    const reply = execute(String(key), verdict.ticket, work);
    inFlight.set(String(key), reply);
    return reply;
  };

  return async <T>(key: string, work: () => PromiseLike<T> | T): Promise<T> => {
    checkFunction('idempotent', 'work', work);
    const reply = await replyTo(key, work);
    if (reply.isError) throw reply.value;
    return cloneIfResponse(reply.value as T);
  };
}

async function replyOf(
  work: () => unknown,
  mayRepeat: (error: unknown) => boolean,
): Promise<{ readonly reply: Reply; readonly isForgotten: boolean }> {
  // Settle asynchronously even if `work` throws synchronously, so that the key is registered as in flight first.
  const begun = (async () => work())();
  try {
    const value = await begun;
    return { reply: { isError: false, value }, isForgotten: wasRefused(value, mayRepeat) };
  } catch (error) {
    try {
      return { reply: { isError: true, value: error }, isForgotten: mayRepeat(error) };
    } catch (problem) {
      return { reply: { isError: true, value: problem }, isForgotten: false };
    }
  }
}

/** Whether `value` is a `Response` whose failure status allows the work to run again. */
function wasRefused(value: unknown, mayRepeat: (error: unknown) => boolean): boolean {
  try {
    throwIfNotOk(value);
    return false;
  } catch (error) {
    return mayRepeat(error);
  }
}

function hadNoEffect(error: unknown): boolean {
  return fieldOf(error, 'outcome') === 'not-applied';
}
