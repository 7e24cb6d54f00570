import { NetError, type NetErrorCode } from '../net.ts';
import { CertificateError } from './certificate-faults.ts';
import { errorOf } from './error-of.ts';

const CODES: Readonly<Record<string, NetErrorCode>> = {
  EADDRINUSE: 'address-in-use',
  EADDRNOTAVAIL: 'address-not-available',
  ECONNREFUSED: 'refused',
  ECONNRESET: 'reset',
  ECONNABORTED: 'reset',
  EPIPE: 'reset',
  ETIMEDOUT: 'timed-out',
  ENETUNREACH: 'unreachable',
  EHOSTUNREACH: 'unreachable',
  ENETDOWN: 'unreachable',
  EHOSTDOWN: 'unreachable',
  ENONET: 'unreachable',
  ENETRESET: 'reset',
  ERR_SOCKET_CONNECTION_TIMEOUT: 'timed-out',
  ENOTFOUND: 'not-found',
  EAI_AGAIN: 'not-found',
  EAI_FAIL: 'not-found',
  EACCES: 'permission-denied',
  EPERM: 'permission-denied',
};

/** What OpenSSL makes of an answer in plain text. */
const PLAIN_ANSWER = /wrong version number|packet length too long|record layer failure/i;
const NO_TLS = 'it does not speak TLS there: call it without certificates or key, or give it some';

/** What a process says that has other keys, none, or certificates in their place. */
const OTHER_KEY = /unknown psk identity/i;
const OTHER_KEY_SAID =
  'it does not have the key that is in use here: give all the same keys, a new one last until all have it';

export function netError(doing: string, cause: unknown): NetError {
  const error = mostTelling(cause);
  const code = codeOf(error);
  // It names the other side itself.
  if (error instanceof CertificateError) return new NetError(code, error.message, { cause });
  return new NetError(code, `${doing}: ${adviceOn(error.message) ?? error.message}`, { cause });
}

function adviceOn(message: string): string | undefined {
  return PLAIN_ANSWER.test(message) ? NO_TLS : OTHER_KEY.test(message) ? OTHER_KEY_SAID : undefined;
}

function codeOf(error: Error): NetErrorCode {
  if (error instanceof CertificateError || adviceOn(error.message) !== undefined) return 'not-trusted';
  return CODES[(error as NodeJS.ErrnoException).code ?? ''] ?? 'other';
}

/** A name with several addresses fails with one error per address. That a family is not there says less than what became of the other one. */
function mostTelling(cause: unknown): Error {
  const { errors: all } = errorOf(cause) as Partial<AggregateError>;
  if (Array.isArray(all) && all.length > 0) {
    const errors = (all as unknown[]).map(mostTelling);
    return errors.find((error) => !['unreachable', 'address-not-available'].includes(codeOf(error))) ?? errors[0]!;
  }
  return errorOf(cause);
}
