/** The responses that the middleware creates itself, in the format of RFC 9457. */
import { KEY_MAX_CHARS } from './keys.ts';
import type { HttpResponse } from './response/http-response.ts';

function problem(status: number, title: string, detail: string): HttpResponse {
  const body = Buffer.from(JSON.stringify({ title, status, detail }));
  const retry = status === 409 || status === 503 ? [['retry-after', '1'] as const] : [];
  return { status, headers: [['content-type', 'application/problem+json'], ...retry], body };
}

export const INVALID_KEY: HttpResponse = problem(
  400,
  'Idempotency-Key is missing or invalid',
  `Send an Idempotency-Key of 1 to ${KEY_MAX_CHARS} characters. Use a new key for each request, and the same key for its retries.`,
);

export const IN_PROGRESS: HttpResponse = problem(
  409,
  'The first request is in progress',
  'Retry shortly to receive its response.',
);

export const OTHER_REQUEST: HttpResponse = problem(
  422,
  'Idempotency-Key was used for another request',
  'Use a new key for each request.',
);

export const OTHER_CREDENTIALS: HttpResponse = problem(
  422,
  'Idempotency-Key was used with different credentials',
  'A request with this key was already processed. Its response is replayed only for the same Authorization and Cookie headers.',
);

/** Also stands for any response that is incomplete. It is compared by identity. */
export const INTERRUPTED: HttpResponse = problem(
  500,
  'The first request was interrupted',
  'It may have been partly processed.',
);

export const TOO_LARGE: HttpResponse = problem(
  500,
  'The first response was not stored',
  'The request was processed, but its response was too large to store.',
);

/** A retry is safe even if the commit did succeed, because the response was stored in the same transaction. */
export const RETRY_COMMIT: HttpResponse = problem(
  503,
  'The request may not have been committed',
  'Retry with the same Idempotency-Key.',
);

export const COMMIT_FAILED: HttpResponse = problem(
  500,
  'The request could not be completed',
  'Its transaction was rolled back, or its commit was not confirmed.',
);
