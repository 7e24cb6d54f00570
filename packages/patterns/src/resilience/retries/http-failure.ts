/**
 * Classifies HTTP failures by status, method and `Retry-After` (RFC 9110, sections 9.2.2, 10.2.3 and 15). Values are
 * inspected by shape, so responses and errors from `fetch` and the common client libraries all work.
 */
import { FailedAnswer } from '../failed-answer.ts';

type Fields = { readonly [name: string]: unknown };

/**
 * Timeout, rate limiting or an unavailable upstream: a retry may succeed. 500 and 501 are assumed to be caused by the
 * request itself.
 */
const TRANSIENT: readonly number[] = [408, 429, 502, 503, 504];
const IDEMPOTENT_METHODS: readonly string[] = ['GET', 'HEAD', 'OPTIONS', 'TRACE', 'PUT', 'DELETE', 'QUERY'];

const fieldsOf = (value: unknown): Fields =>
  (typeof value === 'object' || typeof value === 'function') && value !== null ? (value as Fields) : {};

const isStatus = (value: unknown): value is number => typeof value === 'number' && value >= 100 && value <= 599;

/** Returns the HTTP status of a response or client error, or undefined if it has none. */
export function statusOf(value: unknown): number | undefined {
  const { status, statusCode, response } = fieldsOf(value);
  const found = status ?? statusCode ?? fieldsOf(response)['status'] ?? fieldsOf(response)['statusCode'];
  return isStatus(found) ? found : undefined;
}

/** Whether a retry may succeed after this HTTP status: 408, 429, 502, 503 or 504. */
export function isTransientStatus(status: number): boolean {
  return TRANSIENT.includes(status);
}

/** Whether the HTTP method is idempotent. */
export function isIdempotentMethod(method: string): boolean {
  return IDEMPOTENT_METHODS.includes(method.toUpperCase());
}

/** Returns the request method recorded in a response or error, if any. `fetch` responses do not record it. */
export function methodOf(value: unknown): string | undefined {
  const { request, config, options, response } = fieldsOf(value);
  const method = [request, config, options, fieldsOf(response)['config'], fieldsOf(response)['request']]
    .map((source) => fieldsOf(source)['method'])
    .find((one) => typeof one === 'string');
  return method as string | undefined;
}

/**
 * Parses `Retry-After` into milliseconds from now, or returns undefined if it is missing or invalid. A date is compared
 * with the response's `Date` header, or with `wallMs` if there is none.
 */
export function retryAfterMs(value: unknown, wallMs: () => number): number | undefined {
  const { headers, response } = fieldsOf(value);
  const from = headers ?? fieldsOf(response)['headers'];
  const said = headerOf(from, 'retry-after');
  if (said === undefined) return undefined;
  if (/^\s*\d+(\.\d+)?\s*$/.test(said)) return Number(said) * 1000;
  const at = instantOf(said);
  if (Number.isNaN(at)) return undefined;
  const sentAt = instantOf(headerOf(from, 'date') ?? '');
  return Math.max(0, at - (Number.isNaN(sentAt) ? wallMs() : sentAt));
}

/** Parses an HTTP date. `Date.parse` alone would accept `-3` as a date and read the asctime format as local time. */
function instantOf(date: string): number {
  if (!/\d:\d\d/.test(date)) return Number.NaN;
  return Date.parse(/:\d\d \d{4}\s*$/.test(date) ? `${date} GMT` : date);
}

function headerOf(headers: unknown, name: string): string | undefined {
  const fields = fieldsOf(headers);
  const get = fields['get'];
  const said: unknown = typeof get === 'function' ? get.call(headers, name) : fields[name];
  return said === undefined || said === null ? undefined : String(said);
}

/**
 * Returns a `FailedAnswer` for a `fetch`-like response with status 408, 429 or 5xx. Other responses, including 400 and
 * 404, are ordinary results.
 */
export function failedResponse(answer: unknown, wallMs: () => number): FailedAnswer | undefined {
  if (typeof answer !== 'object' || answer === null) return undefined;
  const { status, headers } = answer as Fields;
  if (!isStatus(status) || (status < 500 && !isTransientStatus(status))) return undefined;
  // Require headers too: other objects, such as database rows, can have a `status`.
  if (typeof headers !== 'object' || headers === null) return undefined;
  return new FailedAnswer(answer, retryAfterMs(answer, wallMs));
}
