import { fieldOf } from '@quorate/patterns/base';
import { IdempotencyKeys } from '@quorate/patterns/transactions';
import { ownCopy } from '../calls/own-copy.ts';
import { successful } from '../platform/answers.ts';
import {
  callable,
  checkFunction,
  checkOptions,
  count,
  positive,
  type Rules,
  surroundings,
} from '../platform/options.ts';
import { type InSurroundings, surroundingsOf } from '../platform/surroundings.ts';

export interface IdempotentOptions extends InSurroundings {
  /** How long an answer is kept. Longer than anybody repeats a request. Default 24 hours. */
  readonly keepMs?: number | undefined;
  /** How many answers are kept; beyond, the oldest is forgotten. Default 100,000. */
  readonly keysMax?: number | undefined;
  /** Whether what failed may be done again when its key comes again. Default: when the error has `outcome: 'not-applied'`, as the refusals of limits and breakers have: so give each effect a key of its own. */
  readonly mayRepeat?: ((error: unknown) => boolean) | undefined;
}

/** Gives what `work` gives, or what it gave or threw when the key came before; while it is under way, what it will give. */
export type Idempotent = <T>(key: string, work: () => PromiseLike<T> | T) => Promise<T>;

type Reply = { readonly isError: false; readonly value: unknown } | { readonly isError: true; readonly value: unknown };

const RULES: Rules<IdempotentOptions> = { env: surroundings, keepMs: positive, keysMax: count, mayRepeat: callable };

/**
 * Does the work for a key once in this process, however often the request comes: repetitions get the same answer, an error included. Keys of different work must differ:
 * `order:7:charge`.
 */
export function idempotent(options: IdempotentOptions = {}): Idempotent {
  checkOptions('idempotent', options, RULES);
  const { clock } = surroundingsOf(options);
  const { keepMs, keysMax = 100_000, mayRepeat = hadNoEffect } = options;
  const keys = new IdempotencyKeys<Reply>({
    keysMax,
    whenFull: 'forget-oldest',
    // Whoever waits for it would wait for nothing.
    abandonMs: Number.POSITIVE_INFINITY,
    ...(keepMs === undefined ? {} : { keepMs }),
  });
  const underWay = new Map<string, Promise<Reply>>();

  const carryOut = async (key: string, ticket: number, work: () => unknown): Promise<Reply> => {
    const { reply, isForgotten } = await replyOf(work, mayRepeat);
    underWay.delete(key);
    if (isForgotten) keys.release(key, ticket);
    else keys.record(key, ticket, reply, clock.monotonic());
    return reply;
  };

  const replyTo = (key: string, work: () => unknown): Reply | Promise<Reply> => {
    const verdict = keys.receive(key, '', clock.monotonic());
    if (verdict.kind === 'replay') return verdict.reply;
    if (verdict.kind === 'full')
      throw new RangeError(`idempotent: ${keysMax} requests are under way, as many as keysMax allows; try again later`);
    if (verdict.kind !== 'new') return underWay.get(String(key))!;
    const reply = carryOut(String(key), verdict.ticket, work);
    underWay.set(String(key), reply);
    return reply;
  };

  return async <T>(key: string, work: () => PromiseLike<T> | T): Promise<T> => {
    checkFunction('idempotent', 'the work', work);
    const reply = await replyTo(key, work);
    if (reply.isError) throw reply.value;
    return ownCopy(reply.value as T);
  };
}

async function replyOf(
  work: () => unknown,
  mayRepeat: (error: unknown) => boolean,
): Promise<{ readonly reply: Reply; readonly isForgotten: boolean }> {
  // Async also where the work throws at once: whoever comes meanwhile finds it under way.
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

/** Of what `fetch` gives, the answer itself says whether there was an effect. */
function wasRefused(value: unknown, mayRepeat: (error: unknown) => boolean): boolean {
  try {
    successful(value);
    return false;
  } catch (error) {
    return mayRepeat(error);
  }
}

function hadNoEffect(error: unknown): boolean {
  return fieldOf(error, 'outcome') === 'not-applied';
}
