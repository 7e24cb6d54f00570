import { checkFunction, checkKnown, copyOf, type Names } from '../../runtime/validation/arguments.ts';
import { asGiven, headersNow, watchBody } from './as-given.ts';
import { checkLimit, type RateLimiter, type WaitOptions } from './limit.ts';

const OPTIONS: Names<Omit<WaitOptions, 'signal'>> = { amount: true, priority: true, waitMaxMs: true };

/** The signature of `fetch`, including those of undici and other packages. */
export type Fetch<Input, Init, Answer> = (input: Input, init?: Init) => Promise<Answer>;

/**
 * Wraps `fetch` so that each call waits for `limit`. The request's signal also cancels the wait. If the call rejects
 * with `rate-limited`, nothing was sent.
 *
 * Buffers and forms are not copied, so do not modify them until the call has ended. A Node.js stream in a `Request` is
 * not read during the wait, so listen for its errors.
 *
 * @example
 * const github = limitFetch(fetch, shared.limit('github', { perSecond: 10 }));
 * const response = await github('https://api.github.com/zen');
 */
export function limitFetch<Input, Init extends object, Answer>(
  fetch: Fetch<Input, Init, Answer>,
  limit: RateLimiter,
  options: Omit<WaitOptions, 'signal'> = {},
): Fetch<Input, Init, Answer> {
  checkFunction('fetch', fetch);
  checkLimit(limit);
  checkKnown('limitFetch', options, OPTIONS);
  return async (input, init) => {
    // It calls nobody. So clients of OpenAI and others find out which `fetch` they have, before an upload.
    if (input === 'data:,') return fetch(input, init);
    // A `Request` has one of its own, which `signal: null` takes away.
    const signal =
      (init as { signal?: unknown } | undefined)?.signal === null ? undefined : (signalOf(init) ?? signalOf(input));
    const [address, given] = [asGiven(input), asGiven(init)];
    const [formerHeaders, expectBody] = [headersNow(input), watchBody(init)];
    await limit.acquire({ ...copyOf(options, OPTIONS), signal });
    expectBody();
    const headers = (given as { headers?: unknown } | undefined)?.headers === undefined ? formerHeaders() : undefined;
    return fetch(address, headers === undefined ? given : ({ ...given, headers } as Init));
  };
}

/** Of a request, or of what it is made by. */
export function signalOf(value: unknown): AbortSignal | undefined {
  const { signal } = (value ?? {}) as { signal?: AbortSignal | null };
  // That of a browser in tests is of another class, and undici also takes emitters.
  if (typeof signal?.throwIfAborted === 'function') return signal;
  return typeof signal?.addEventListener === 'function' ? followerOf(signal) : undefined;
}

const followers = new WeakMap<object, AbortSignal>();

/** Of a signal of the package `abort-controller`, which has no reason. */
function followerOf(older: AbortSignal): AbortSignal {
  if (older.aborted) return AbortSignal.abort();
  if (!followers.has(older)) {
    const own = new AbortController();
    older.addEventListener('abort', () => own.abort());
    followers.set(older, own.signal);
  }
  return followers.get(older)!;
}
