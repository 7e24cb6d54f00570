import { invalid } from '../../runtime/errors/engine-error.ts';
import { checkFunction, checkKnown, copyOf, type Names } from '../../runtime/validation/arguments.ts';
import type { WaitOptions } from './options.ts';
import { checkLimit, type RateLimiter } from './rate-limiter.ts';
import { snapshotHeaders, snapshotOf, watchBody } from './request-snapshot.ts';

const OPTIONS: Names<Omit<WaitOptions, 'signal'>> = { key: true, amount: true, priority: true, waitMaxMs: true };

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
    // The clients of OpenAI and others fetch this URL before an upload, to detect the implementation. It sends nothing.
    if (input === 'data:,') return fetch(input, init);
    // `signal: null` overrides the signal of a `Request`.
    const signal =
      (init as { signal?: unknown } | undefined)?.signal === null ? undefined : (signalOf(init) ?? signalOf(input));
    const [url, given] = [snapshotOf(input), snapshotOf(init)];
    const [originalHeaders, throwIfBodyFailed] = [snapshotHeaders(input), watchBody(init)];
    await limit.acquire({ ...copyOf(options, OPTIONS), signal });
    throwIfBodyFailed();
    const headers = (given as { headers?: unknown } | undefined)?.headers === undefined ? originalHeaders() : undefined;
    return fetch(url, headers === undefined ? given : ({ ...given, headers } as Init));
  };
}

/** Returns the signal of a `Request` or of request options. */
export function signalOf(value: unknown): AbortSignal | undefined {
  const { signal } = (value ?? {}) as { signal?: AbortSignal | null };
  // Check the shape: jsdom has its own class, and undici also accepts event emitters.
  if (typeof signal?.throwIfAborted === 'function') return signal;
  if (typeof signal?.addEventListener !== 'function') return undefined;
  throw invalid('signal must come from the global AbortController, not from the abort-controller package');
}
