import { EngineError } from '../../runtime/errors/engine-error.ts';
import { checkKnown, copyOf, type Names } from '../../runtime/validation/arguments.ts';
import { signalOf } from './limit-fetch.ts';
import type { WaitOptions } from './options.ts';
import { checkLimit, type RateLimiter } from './rate-limiter.ts';
import { snapshotOf, watchBody } from './request-snapshot.ts';

const OPTIONS: Names<Omit<WaitOptions, 'signal'>> = { key: true, amount: true, priority: true, waitMaxMs: true };

interface ErrorHandler {
  onResponseError?(controller: never, error: Error): unknown;
}

/** The signature of undici's `dispatch` function. */
type Dispatch<Options, Handler> = (options: Options, handler: Handler) => boolean;

/**
 * Creates an undici interceptor that applies `limit` to every request. That includes retries and redirects by
 * interceptors listed later in `compose`.
 *
 * `fetch` does not pass its signal to interceptors, so an aborted request still consumes its share. For calls with a
 * timeout, use `limitFetch`.
 *
 * Await pending requests before you close the agent.
 *
 * @example
 * const dispatcher = new Agent().compose(limitDispatch(shared.limit('github', { perSecond: 10 })));
 */
export function limitDispatch(
  limit: RateLimiter,
  options: Omit<WaitOptions, 'signal'> = {},
): <Options, Handler>(dispatch: Dispatch<Options, Handler>) => Dispatch<Options, Handler> {
  checkLimit(limit);
  checkKnown('limitDispatch', options, OPTIONS);
  return (dispatch) => (request, handler) => {
    const listener = handler as ErrorHandler;
    if (listener.onResponseError === undefined && 'onError' in listener)
      throw new EngineError('unsupported', 'limitDispatch() needs version 7 or later of undici: upgrade it');
    const send = async (): Promise<void> => {
      const given = snapshotOf(request);
      const throwIfBodyFailed = watchBody(request);
      await limit.acquire({ ...copyOf(options, OPTIONS), signal: signalOf(request) });
      throwIfBodyFailed();
      dispatch(given, handler);
    };
    send().catch((error: Error) => listener.onResponseError?.(undefined as never, error));
    return true;
  };
}
