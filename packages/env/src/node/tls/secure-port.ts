/** The server side of TLS with certificates: wraps accepted sockets and records each peer's identity. */
import type { Server, Socket } from 'node:net';
import { createServer, type TLSSocket } from 'node:tls';
import type { CallerIdentity } from '../../net.ts';
import { chainError, commonNameOf, matchesName, subjectOf } from './certificate-errors.ts';
import type { Credentials } from './credentials.ts';
import { USES } from './credentials-files.ts';
import { callerOf, HANDSHAKE_MS, PLAINTEXT_PEER, TlsAcceptor } from './tls-acceptor.ts';

export { callerOf } from './tls-acceptor.ts';

export interface SecurePortOptions {
  /** ALPN protocols, in order of preference. */
  readonly protocols?: readonly string[];
  /**
   * Receives each ready connection. If `callerOf(socket)` has an `objection`, it must send that text to the peer and
   * close the connection.
   */
  readonly take: (socket: Socket) => void;
}

export class SecurePort implements Disposable {
  readonly #acceptor: TlsAcceptor;
  readonly #changes: Disposable;

  constructor(credentials: Credentials, { protocols, take }: SecurePortOptions) {
    const server = createServer({
      ...credentials.contextOptions,
      ...(protocols === undefined ? {} : { ALPNProtocols: [...protocols] }),
      allowHalfOpen: true,
      handshakeTimeout: HANDSHAKE_MS,
      // Request a client certificate only if a CA is configured. Otherwise one from any public CA would be accepted.
      requestCert: credentials.hasAuthorities,
      // Complete the handshake, so that a rejected client can be told why in its own protocol.
      rejectUnauthorized: false,
    });
    this.#acceptor = new TlsAcceptor(server, {
      identityOf: (socket) => identityOf(socket, credentials),
      plain: credentials.options.plainToo === true ? PLAINTEXT_PEER : PLAIN_REFUSED,
      take,
    });
    this.#changes = credentials.onChange((context) => server.setSecureContext(context));
  }

  accept(socket: Socket): void {
    this.#acceptor.accept(socket);
  }

  /** Stops applying reloaded certificates, and closes the sockets that have not sent any data yet. */
  [Symbol.dispose](): void {
    this.#acceptor[Symbol.dispose]();
    this.#changes[Symbol.dispose]();
  }
}

/**
 * Makes a server accept TLS on its port. As on an HTTPS server, `connection` listeners that are added later receive the
 * raw sockets, and `secureConnection` listeners the decrypted ones.
 */
export function secureServer(server: Server, credentials: Credentials, protocols?: readonly string[]): SecurePort {
  const own = server.listeners('connection');
  server.removeAllListeners('connection');
  const take = (socket: Socket): void => {
    for (const listener of own) listener.call(server, socket);
    if (callerOf(socket)?.isEncrypted) server.emit('secureConnection', socket);
  };
  const port = new SecurePort(credentials, { ...(protocols && { protocols }), take });
  // An HTTP server emits a connection again to parse the rest of it after a declined upgrade.
  server.on('connection', (socket: Socket) => (callerOf(socket) === undefined ? port.accept(socket) : take(socket)));
  return port;
}

const PLAINTEXT_OBJECTION =
  'this server requires TLS: use https:// or rediss://, or configure certificates (--tls, QUORATE_CLIENT_TLS, or the tls option)';
const PLAIN_REFUSED: CallerIdentity = {
  ...PLAINTEXT_PEER,
  objection: PLAINTEXT_OBJECTION,
  nodeObjection: PLAINTEXT_OBJECTION,
};

const NO_CERTIFICATE =
  'this server requires a client certificate: configure one with its key (--tls, QUORATE_CLIENT_TLS, or the tls option)';

function identityOf(socket: TLSSocket, { options }: Credentials): CallerIdentity {
  const certificate = socket.getPeerX509Certificate();
  const description = certificate && `the certificate of ${subjectOf(certificate)}`;
  if (certificate === undefined || !socket.authorized) {
    const code = String(socket.authorizationError);
    const fault =
      certificate === undefined ? NO_CERTIFICATE : chainError(description!, certificate, code, 'tls.ca of this server');
    const objection = options.anyClient === true ? undefined : fault;
    return { isEncrypted: true, commonName: undefined, objection, nodeObjection: fault };
  }
  const { names = [] } = options;
  const nodeObjection =
    certificate.keyUsage !== undefined && !certificate.keyUsage.includes(USES.serverAuth)
      ? `${description} is a client certificate: a node also needs serverAuth in extendedKeyUsage`
      : names.length > 0 && !names.some((name) => matchesName(certificate, name, true))
        ? `${description} matches none of the allowed node names: ${names.join(', ')}`
        : undefined;
  return { isEncrypted: true, commonName: commonNameOf(certificate), objection: undefined, nodeObjection };
}
