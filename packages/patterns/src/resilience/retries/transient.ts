/**
 * Classifies failures as transient or permanent. A status, code or `retryable` property decides if present. An
 * unrecognised error counts as transient unless it is a programming error, such as a `TypeError`.
 */
import { InvariantError } from '../../base/index.ts';
import { FailedAnswer } from '../failed-answer.ts';
import { isAbort, isNotFinal, isOpenCircuit, isRefusal, isTimeUp } from '../resilience-error.ts';
import { isIdempotentMethod, isTransientStatus, methodOf, statusOf } from './http-failure.ts';
import { isTransientByNumber } from './numeric-error-codes.ts';

/** The connection failed, so the request was never sent. */
const NOT_SENT: readonly string[] = [
  'ECONNREFUSED',
  'ENOTFOUND',
  'EAI_AGAIN',
  'EHOSTUNREACH',
  'EHOSTDOWN',
  'ENETUNREACH',
  'ENETDOWN',
  'UND_ERR_CONNECT_TIMEOUT',
  'ConnectionRefused',
];
/** The connection was lost, or a database reports a retryable transaction. */
const TRANSIENT: readonly string[] = [
  ...NOT_SENT,
  'ECONNRESET',
  'ECONNABORTED',
  'ETIMEDOUT',
  'ESOCKETTIMEDOUT',
  'EPIPE',
  'ENETRESET',
  'ERR_NETWORK',
  'ERR_SOCKET_CLOSED',
  'ERR_STREAM_PREMATURE_CLOSE',
  'ERR_HTTP2_STREAM_ERROR',
  'UND_ERR_SOCKET',
  'UND_ERR_HEADERS_TIMEOUT',
  'UND_ERR_BODY_TIMEOUT',
  'ConnectionClosed',
  'PROTOCOL_CONNECTION_LOST',
  'ER_LOCK_DEADLOCK',
  'ER_LOCK_WAIT_TIMEOUT',
  // Prisma: unreachable server, timeouts, closed connection, exhausted pool, deadlock.
  'P1001',
  'P1002',
  'P1008',
  'P1017',
  'P2024',
  'P2034',
];
/**
 * SQLSTATE: connection exception, transaction rollback, insufficient resources, server shutdown or startup, lock not
 * available.
 */
const TRANSIENT_SQLSTATE = /^(08|40|53)[0-9A-Z]{3}$|^57P0[123]$|^55P03$/;
/** Includes extended codes such as `SQLITE_BUSY_SNAPSHOT`. */
const TRANSIENT_IN_SQLITE = /^SQLITE_(BUSY|LOCKED)(_|$)/;
/**
 * Network error messages from `fetch` in different runtimes. All are a `TypeError` without a code, so only the text
 * distinguishes them from programming errors.
 */
const NO_CONNECTION =
  /^(fetch failed|Failed to fetch|Load failed|Network request failed|NetworkError when|The network connection was lost|The Internet connection appears|error sending request|terminated$)/;
const PROGRAMMING_ERRORS: readonly string[] = [
  'TypeError',
  'ReferenceError',
  'SyntaxError',
  'RangeError',
  'URIError',
  'EvalError',
];

/**
 * Whether a retry is safe and may succeed. `method` is the HTTP method, used if the failure does not record it.
 * Non-idempotent requests (POST, PATCH) qualify only if they cannot have taken effect: they were never sent, or the
 * server responded with 429.
 */
export function isTransient(failure: unknown, method?: string): boolean {
  const told = failure instanceof FailedAnswer ? failure.answer : failure;
  const isIdempotent = isIdempotentMethod(methodOf(told) ?? method ?? 'GET');
  return isIdempotent ? mayRecover(failure, told) : hadNoEffect(told);
}

function mayRecover(failure: unknown, told: unknown): boolean {
  const status = statusOf(told);
  if (failure instanceof FailedAnswer) return status === undefined || isTransientStatus(status);
  if (!isNotFinal(failure) || isOpenCircuit(failure)) return false;
  if (typeof failure !== 'object' || failure === null) return true;
  if ((failure as { readonly retryable?: unknown }).retryable === true || isTimeUp(failure)) return true;
  if (status !== undefined) return isTransientStatus(status);
  const byNumber = isTransientByNumber(failure);
  if (byNumber === true) return true;
  const code = codeOf(failure);
  if (code !== undefined)
    return TRANSIENT.includes(code) || TRANSIENT_SQLSTATE.test(code) || TRANSIENT_IN_SQLITE.test(code);
  if (byNumber === false) return false;
  const { name, message } = failure as Error;
  if (failure instanceof InvariantError) return false;
  return !PROGRAMMING_ERRORS.includes(name) || NO_CONNECTION.test(message);
}

function hadNoEffect(told: unknown): boolean {
  return statusOf(told) === 429 || (isRefusal(told) && !isOpenCircuit(told)) || NOT_SENT.includes(codeOf(told) ?? '');
}

/** Returns the code of the error or of its cause, where `fetch` puts it. */
function codeOf(error: unknown): string | undefined {
  if (typeof error !== 'object' || error === null || isAbort(error)) return undefined;
  const { code, cause } = error as { readonly code?: unknown; readonly cause?: unknown };
  return typeof code === 'string' && code !== '' ? code : codeOf(cause);
}
