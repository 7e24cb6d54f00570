import { NetError, type NetErrorCode } from '../../net.ts';
import { errorOf } from '../error-of.ts';
import { CertificateError } from '../tls/certificate-errors.ts';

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

/** OpenSSL's errors when the peer responds in plaintext. */
const PLAINTEXT_RESPONSE = /wrong version number|packet length too long|record layer failure/i;
const NO_TLS = 'the peer does not use TLS: connect without certificates or a key, or configure them on the peer';

/** OpenSSL's error when the peer has different keys, or uses certificates instead. */
const OTHER_KEY = /unknown psk identity/i;
const OTHER_KEY_ADVICE =
  'the peer does not have the key that this process uses: give all processes the same keys, and list a new key last until all of them have it';

export function netError(doing: string, cause: unknown): NetError {
  const error = mostInformative(cause);
  const code = codeOf(error);
  // A certificate error already names the peer.
  if (error instanceof CertificateError) return new NetError(code, error.message, { cause });
  return new NetError(code, `${doing}: ${adviceOn(error.message) ?? error.message}`, { cause });
}

function adviceOn(message: string): string | undefined {
  return PLAINTEXT_RESPONSE.test(message) ? NO_TLS : OTHER_KEY.test(message) ? OTHER_KEY_ADVICE : undefined;
}

function codeOf(error: Error): NetErrorCode {
  if (error instanceof CertificateError || adviceOn(error.message) !== undefined) return 'not-trusted';
  return CODES[(error as NodeJS.ErrnoException).code ?? ''] ?? 'other';
}

/**
 * Picks the most informative error when connecting to several addresses failed. An unavailable address family says less
 * than the result for the other family.
 */
function mostInformative(cause: unknown): Error {
  const { errors: all } = errorOf(cause) as Partial<AggregateError>;
  if (Array.isArray(all) && all.length > 0) {
    const errors = (all as unknown[]).map(mostInformative);
    return errors.find((error) => !['unreachable', 'address-not-available'].includes(codeOf(error))) ?? errors[0]!;
  }
  return errorOf(cause);
}
