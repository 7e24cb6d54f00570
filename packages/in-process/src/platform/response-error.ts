/** `fetch` resolves even for an error status. These helpers keep such a response from being treated as a success. */

import { BrandedError } from '@quorate/patterns/base';

interface ResponseLike {
  readonly ok: boolean;
  readonly status: number;
}

/** Represents a `Response` that is not `ok`, when a saga step, an outbox publisher or idempotent work returns one. */
export class ResponseError extends BrandedError {
  /** @internal */
  static override readonly brand: string = 'quorate.ResponseError';
  override readonly name = 'ResponseError';
  /** The HTTP status code. */
  readonly status: number;
  /** `not-applied` for a 4xx status, otherwise `unknown`. 409 is `unknown` too: the same request may be in flight. */
  readonly outcome: 'not-applied' | 'unknown';
  /** False for 4xx statuses other than 408, 409, 425 and 429. */
  readonly retryable: boolean;

  constructor(status: number) {
    super(`the response has HTTP status ${status}`);
    const isRefusal = status >= 400 && status < 500;
    this.status = status;
    this.outcome = isRefusal && status !== 409 ? 'not-applied' : 'unknown';
    this.retryable = !isRefusal || [408, 409, 425, 429].includes(status);
  }
}

/**
 * Returns `value`, or throws if it is a `Response` that is not `ok`. Checks the shape, since `fetch` has many
 * implementations.
 */
export function throwIfNotOk<T>(value: T): T {
  const response = value as Partial<ResponseLike> | null | undefined;
  if (response?.ok === false && typeof response.status === 'number') throw new ResponseError(response.status);
  return value;
}
