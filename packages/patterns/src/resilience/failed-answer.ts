/**
 * Wraps a resolved value that represents a failure, such as an HTTP 503 response. Policies treat it as an error for
 * retries, circuit breaking and fallback. If no attempt succeeds, the caller receives the unwrapped value.
 */
export class FailedAnswer {
  readonly answer: unknown;
  /** The retry delay that the service requested, in milliseconds. */
  readonly retryAfterMs: number | undefined;

  constructor(answer: unknown, retryAfterMs?: number) {
    this.answer = answer;
    this.retryAfterMs = retryAfterMs;
  }
}

/** Returns a `FailedAnswer` if a resolved value represents a failure, otherwise undefined. */
export type FailureIn = (answer: unknown) => FailedAnswer | undefined;
