/**
 * What HTTP says of a failure: the status of a response, or of an error that a client library made of one, and when to ask again (RFC 9110, sections 9.2.2,
 * 10.2.3 and 15). By the shape, so that the responses of `fetch` and of the common libraries are understood.
 */
import { FailedAnswer } from './failed-answer.ts';

type Fields = { readonly [name: string]: unknown };

/** Too slow, too many, or nobody there: the same request may go better soon. 500 and 501 are what the server makes of this very request. */
const PASSING: readonly number[] = [408, 429, 502, 503, 504];
const SAFE_METHODS: readonly string[] = ['GET', 'HEAD', 'OPTIONS', 'TRACE', 'PUT', 'DELETE', 'QUERY'];

const fieldsOf = (value: unknown): Fields =>
  (typeof value === 'object' || typeof value === 'function') && value !== null ? (value as Fields) : {};

const isStatus = (value: unknown): value is number => typeof value === 'number' && value >= 100 && value <= 599;

/** Of a response, or of an error that tells of one; undefined for all others. */
export function statusOf(value: unknown): number | undefined {
  const { status, statusCode, response } = fieldsOf(value);
  const found = status ?? statusCode ?? fieldsOf(response)['status'] ?? fieldsOf(response)['statusCode'];
  return isStatus(found) ? found : undefined;
}

export function isPassingStatus(status: number): boolean {
  return PASSING.includes(status);
}

/** Whether to repeat a request has the same effect as to send it once. */
export function isRepeatableMethod(method: string): boolean {
  return SAFE_METHODS.includes(method.toUpperCase());
}

/** Of the request that a response or an error tells of, where it does: a response of `fetch` does not. */
export function methodOf(value: unknown): string | undefined {
  const { request, config, options, response } = fieldsOf(value);
  const method = [request, config, options, fieldsOf(response)['config'], fieldsOf(response)['request']]
    .map((source) => fieldsOf(source)['method'])
    .find((one) => typeof one === 'string');
  return method as string | undefined;
}

/** What `Retry-After` says, in milliseconds from now; undefined when it says nothing that can be read. `wallMs` is for a date without the server's own beside it. */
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

/** `Date.parse` takes `-3` for a day long ago, and the form of asctime, which names no zone, for local time. */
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
 * A response of `fetch`, or of what is like it, that tells of a failure: the server was too slow, is too busy or has failed itself. What it says of the request
 * (404, 400) is an answer.
 */
export function failedResponse(answer: unknown, wallMs: () => number): FailedAnswer | undefined {
  if (typeof answer !== 'object' || answer === null) return undefined;
  const { status, headers } = answer as Fields;
  if (!isStatus(status) || (status < 500 && !isPassingStatus(status))) return undefined;
  // Rows of a table may have a status, too.
  if (typeof headers !== 'object' || headers === null) return undefined;
  return new FailedAnswer(answer, retryAfterMs(answer, wallMs));
}
