/** The client side of TLS with certificates. */
import { isIP, type TcpNetConnectOpts } from 'node:net';
import { type ConnectionOptions, connect, type TLSSocket } from 'node:tls';
import { CertificateError, chainError, commonNameOf, matchesName, subjectOf } from './certificate-errors.ts';
import type { Credentials } from './credentials.ts';

/**
 * Opens a TLS connection. The socket emits `secureConnect` once the server is verified, or is destroyed with a
 * `CertificateError` that explains the problem.
 *
 * @param commonName If set, the server must have exactly this common name, in any case. Its host names are ignored.
 */
export function dialSecurely(
  credentials: Credentials,
  to: TcpNetConnectOpts & Pick<ConnectionOptions, 'ALPNProtocols'>,
  commonName?: string,
): TLSSocket {
  const host = to.host ?? 'localhost';
  const socket = connect({
    ...to,
    secureContext: credentials.context,
    // SNI does not allow IP addresses.
    ...(isIP(host) === 0 ? { servername: host } : {}),
    checkServerIdentity: () => undefined,
    // Verification happens below, before any data is sent. The error from Node.js would not name the certificate.
    rejectUnauthorized: false,
  });
  socket.prependOnceListener('secureConnect', () => {
    const fault = serverCertificateError(socket, host, to.port, credentials, commonName);
    if (fault !== undefined) socket.destroy(new CertificateError(fault));
  });
  return socket;
}

function serverCertificateError(
  socket: TLSSocket,
  host: string,
  port: number,
  credentials: Credentials,
  commonName: string | undefined,
): string | undefined {
  const certificate = socket.getPeerX509Certificate();
  const description = `the certificate of ${host}:${port}`;
  if (certificate === undefined) return `${host}:${port} presented no certificate`;
  // A server with this process's own certificate is trusted under any host name.
  if (commonName === undefined && certificate.fingerprint256 === credentials.own?.fingerprint256) return undefined;
  if (!socket.authorized) return chainError(description, certificate, String(socket.authorizationError), 'tls.ca');
  if (commonName !== undefined) {
    const isRight = commonNameOf(certificate)?.toLowerCase() === commonName.toLowerCase();
    return isRight ? undefined : `${description} is for ${subjectOf(certificate)}, and not for ${commonName}`;
  }
  const { names } = credentials.options;
  const isRight =
    names === undefined || names.length === 0
      ? matchesName(certificate, host)
      : names.some((name) => matchesName(certificate, name, true));
  if (isRight) return undefined;
  const whose = certificate.subjectAltName ?? certificate.subject?.replaceAll('\n', ', ') ?? 'an unnamed subject';
  return `${description} is for ${whose}, and not for ${names?.join(' or ') || host}: connect using one of its names, or add one to tls.names`;
}
