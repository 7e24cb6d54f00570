import { retry } from '../async/retry.ts';
import type { Context } from '../context.ts';
import { isCallbackFailure, lacksCodec } from '../errors/classify.ts';

const ATTEMPTS_MAX = 20;
const DELAY_MS = 500;

/**
 * Encodes the result of work that must not run again. While the codec fails, it tries again for ten seconds, because the
 * result would otherwise be lost. It returns synchronously if the first attempt succeeds.
 */
export function awaitCodec<T>(
  { env, shutdown }: Pick<Context<unknown>, 'env' | 'shutdown'>,
  encode: () => T,
): T | Promise<T> {
  try {
    return encode();
  } catch (error) {
    if (!isCallbackFailure(error) || lacksCodec(error)) throw error;
    const retryIf = (next: unknown, failures: number): boolean =>
      isCallbackFailure(next) && failures < ATTEMPTS_MAX && !shutdown.closing.aborted;
    return retry(env, async () => encode(), { delayMs: DELAY_MS, retryIf });
  }
}
