/** Translates TLS failures into errors that name the certificate and the remedy, which those of Node.js do not. */
import { isIP } from 'node:net';
import { type ConnectionOptions, createSecureContext } from 'node:tls';
import { EngineError } from '../../runtime/errors/engine-error.ts';

const FOREIGN: ReadonlySet<unknown> = new Set([
  'CERT_SIGNATURE_FAILURE',
  'CERT_UNTRUSTED',
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
]);

const UNFIT: ReadonlySet<unknown> = new Set([
  'CERT_CHAIN_TOO_LONG',
  'CERT_REJECTED',
  'INVALID_CA',
  'INVALID_PURPOSE',
  'PATH_LENGTH_EXCEEDED',
]);

/** Some clients replace the error code, so the message is matched too. */
const FOREIGN_TEXT =
  /self-signed certificate|unable to get (?:local )?issuer certificate|unable to verify the first certificate/i;

interface TlsFailure {
  readonly code?: unknown;
  readonly message?: string;
  /** Set if the certificate is for other host names. */
  readonly cert?: { readonly subjectaltname?: string; readonly subject?: { readonly CN?: string } };
}

/**
 * Returns undefined unless `error` is a TLS failure. One that can be fixed without restarting this process, such as an
 * expired certificate, is `unavailable`.
 *
 * @param server The server's address, with its port if known.
 * @param option The name of the client's TLS option.
 */
export function certificateFault(
  service: string,
  server: string,
  error: unknown,
  option: 'tls' | 'ssl' = 'tls',
): EngineError | undefined {
  const { code, message = '', cert } = (error ?? {}) as TlsFailure;
  const fault = (kind: 'refused' | 'unavailable', what: string): EngineError =>
    new EngineError(kind, `${service}: ${what}`, { reason: 'tls', outcome: 'not-applied', cause: error });
  const its = `the certificate of ${server}`;
  if (FOREIGN.has(code) || FOREIGN_TEXT.test(message))
    return fault('refused', `${its} was not issued by a trusted CA: pass its CA as ${option}.ca`);
  if (UNFIT.has(code)) return fault('refused', `${its} is not valid for a server (${message}): issue a new one`);
  if (code === 'CERT_HAS_EXPIRED') return fault('unavailable', `${its} has expired: renew it`);
  if (code === 'CERT_NOT_YET_VALID') return fault('unavailable', `${its} is not valid yet: check the system clocks`);
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID' || /does not match certificate's altnames/.test(message)) {
    const names = cert?.subjectaltname ?? cert?.subject?.CN ?? 'no host name';
    const advice =
      service === 'MySQL'
        ? 'connect by one of these host names, because mysql2 does not verify IP addresses'
        : `connect to one of these, or set ${option}.servername`;
    return fault('refused', `${its} is for ${names}: ${advice}`);
  }
  if (code === 'ERR_OSSL_BAD_DECRYPT' || message === 'mac verify failure')
    return fault('refused', `${option}.passphrase is missing or wrong: ${message}`);
  if (code === 'ERR_OSSL_X509_KEY_VALUES_MISMATCH')
    return fault('refused', `${option}.key does not match ${option}.cert: check that both were renewed together`);
  if (/^ERR_OSSL_(?:PEM|X509|UNSUPPORTED)/.test(String(code)))
    return fault('refused', `${option}.cert and ${option}.key must be PEM contents, not file paths: ${message}`);
  // The server sends a TLS alert before it disconnects. Bun and Deno spell the alerts differently.
  if (/alert:?.(?:number 45|certificate.?expired)/i.test(message))
    return fault('unavailable', `${server} reports that the client certificate has expired: renew ${option}.cert`);
  if (
    /alert:?.(?:number 116|number 4[236]|certificate.?(?:required|unknown)|(?:bad|unsupported).?certificate|unknown.?ca)/i.test(
      message,
    )
  )
    return fault(
      'refused',
      `${server} requires a client certificate from a CA that it trusts: set or renew ${option}.cert and ${option}.key`,
    );
  if (/wrong version number|packet length too long|not support (?:SSL|secure) connection/i.test(message))
    return fault('refused', `${server} does not use TLS on this port: connect without TLS`);
  return undefined;
}

/** Sets the server name for SNI, as a browser does. An IP address has none. */
export function namedFor(host: string, tls: ConnectionOptions): ConnectionOptions {
  return isIP(host) === 0 ? { servername: host, ...tls } : tls;
}

/**
 * Parses the certificates once, which Node.js would otherwise do for each connection. The first request reports any
 * that are invalid.
 */
export function parsedOnce(tls: ConnectionOptions): ConnectionOptions {
  try {
    return { ...tls, secureContext: tls.secureContext ?? createSecureContext(tls) };
  } catch {
    return tls;
  }
}
