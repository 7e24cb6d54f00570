/** The header fields of draft-ietf-httpapi-ratelimit-headers, and the responses to requests that are not admitted. */
import type { RateLimitResult } from '../../../features/rate-limit/options.ts';
import type { RateLimiter } from '../../../features/rate-limit/rate-limiter.ts';

export interface Admission {
  /** To append to the response, whoever produces it. Several limits may each add theirs. */
  readonly headers: readonly (readonly [name: string, value: string])[];
  /** The response to send instead of calling the handler. */
  readonly rejection?: { readonly status: 429 | 503; readonly body: string };
}

export const PROBLEM_TYPE = 'application/problem+json';

/** The largest integer of a structured field (RFC 9651). */
const INTEGER_MAX = 999_999_999_999_999;

const integer = (value: number): number => Math.min(INTEGER_MAX, Math.floor(value));
const seconds = (ms: number): number => integer(Math.ceil(ms / 1000));

/** A structured field string holds only printable ASCII. */
const quoted = (name: string): string => `"${name.replace(/[^ -~]|["\\]/gu, encodeURIComponent)}"`;

export function admissionOf(limit: RateLimiter, result: RateLimitResult): Admission {
  const { taken, retryAfterMs, remaining, resetMs } = result;
  const name = quoted(limit.name);
  const policy = ['RateLimit-Policy', `${name};q=${integer(limit.capacity)};w=${seconds(limit.windowMs)}`] as const;
  if (taken) {
    if (remaining === undefined || resetMs === undefined) return { headers: [policy] };
    return { headers: [policy, ['RateLimit', `${name};r=${integer(remaining)};t=${seconds(resetMs)}`]] };
  }
  // The draft asks that `Retry-After` does not point earlier than `t`.
  const wait = seconds(retryAfterMs);
  return {
    headers: [policy, ['RateLimit', `${name};r=${integer(remaining ?? 0)};t=${wait}`], ['Retry-After', String(wait)]],
    rejection: problem(429, 'Too Many Requests', `Retry in ${wait} s.`),
  };
}

export const UNAVAILABLE: Admission = {
  headers: [['Retry-After', '1']],
  rejection: problem(503, 'Service Unavailable', 'The rate limit could not be checked. Retry shortly.'),
};

function problem(status: 429 | 503, title: string, detail: string): NonNullable<Admission['rejection']> {
  return { status, body: JSON.stringify({ title, status, detail }) };
}
