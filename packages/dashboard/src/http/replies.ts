import type { EngineError } from '@quorate/engines';
import { HttpError, InputError } from '../section.ts';
import type { Failure } from '../views.ts';

export interface Reply {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

const POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self'",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  // Makes the browser refuse `innerHTML` and its relatives.
  "require-trusted-types-for 'script'",
].join('; ');

const HEADERS = {
  'content-security-policy': POLICY,
  'x-content-type-options': 'nosniff',
  'x-frame-options': 'DENY',
  'cross-origin-resource-policy': 'same-origin',
  // With `no-referrer`, browsers may send `Origin: null` even to the page's own server.
  'referrer-policy': 'same-origin',
  'cache-control': 'no-store',
};

export function reply(status: number, type: string, body: string, headers?: Reply['headers']): Reply {
  return { status, headers: { ...HEADERS, 'content-type': `${type}; charset=utf-8`, ...headers }, body };
}

export function jsonReply(status: number, value: object, headers?: Reply['headers']): Reply {
  return reply(status, 'application/json', JSON.stringify(value), headers);
}

/** Refuses a request with JSON if the page's script has sent it, and otherwise with text that a visitor can read. */
export function refusalReply(url: string, status: number, message: string, headers?: Reply['headers']): Reply {
  if (/[?&]api=/.test(url)) return jsonReply(status, { message } satisfies Failure, headers);
  return reply(status, 'text/plain', `${message}\n`, headers);
}

/** The refusals that are due to the request or to the state of its target, and not to a fault of the server. */
const STATUSES: Partial<Record<NonNullable<EngineError['reason']>, number>> = {
  'permission-denied': 403,
  'schema-mismatch': 400,
  'too-large': 413,
  'codec-required': 409,
  'group-stopped': 409,
  'redrive-undecided': 409,
  'request-rejected': 409,
  'run-cancelled': 409,
  'run-failed': 409,
  'run-finished': 409,
  'run-stuck': 409,
  'run-unfinished': 409,
  trimmed: 409,
  'version-conflict': 409,
};

export function failureReply(error: unknown, redact: (error: unknown) => unknown): Reply {
  if (error instanceof InputError)
    return jsonReply(400, { message: error.message, field: error.field } satisfies Failure);
  if (error instanceof HttpError) return jsonReply(error.status, { message: error.message } satisfies Failure);
  const { code, reason, retryable, outcome }: Partial<EngineError> = Object(error);
  const status = reason === 'not-found' ? 404 : code === 'invalid-argument' ? 400 : retryable === true ? 503 : 500;
  // A refusal quotes the request. Redacting it would tell the sender that it has guessed a secret.
  const { message = String(error) }: Partial<Error> = Object(status < 500 ? error : redact(error));
  const isOutcomeUnknown = outcome !== 'not-applied';
  return jsonReply(STATUSES[reason!] ?? status, { message, isOutcomeUnknown } satisfies Failure);
}
