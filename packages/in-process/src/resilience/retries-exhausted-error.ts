/** Thrown by `retry` and `resilient` when every attempt has failed. `cause` is the error of the last attempt. */
export class RetriesExhaustedError extends Error {
  override readonly name = 'RetriesExhaustedError';
  readonly code = 'gave-up';
  /** The number of attempts that were made. */
  readonly attempts: number;
  /** Always false: retrying this error in an outer layer would multiply the attempts. */
  readonly retryable = false;
  /** Always `unknown`: any of the attempts may have taken effect. */
  readonly outcome = 'unknown';

  constructor(attempts: number, cause: unknown, why: string) {
    super(`retry: gave up after ${attempts} attempts${why}: ${reasonOf(cause)}`, { cause });
    this.attempts = attempts;
  }
}

/** The error's message and that of its cause. `fetch` reports the actual problem only in the cause. */
function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause instanceof Error ? `${error.message} (${error.cause.message})` : error.message;
}
