/** The side of TLS that is called: takes accepted sockets and hands them on in plain text, with what is known of who calls. */
import type { Socket } from 'node:net';
import { createServer, type TLSSocket } from 'node:tls';
import type { CallerIdentity } from '../net.ts';
import { commonNameOf, faultOfChain, isFor, subjectOf } from './certificate-faults.ts';
import type { Credentials } from './credentials.ts';
import { USES } from './credentials-files.ts';
import { Entrance, HANDSHAKE_MS, IN_PLAIN } from './entrance.ts';

export { callerOf } from './entrance.ts';

export interface SecurePortOptions {
  /** Protocols that may be agreed on, the preferred one first. */
  readonly protocols?: readonly string[];
  /** Takes a connection that may be read from. Whoever is not welcome (`callerOf`) has to be told so, and sent away. */
  readonly take: (socket: Socket) => void;
}

export class SecurePort implements Disposable {
  readonly #entrance: Entrance;
  readonly #changes: Disposable;

  constructor(credentials: Credentials, { protocols, take }: SecurePortOptions) {
    const server = createServer({
      ...credentials.contextOptions,
      ...(protocols === undefined ? {} : { ALPNProtocols: [...protocols] }),
      allowHalfOpen: true,
      handshakeTimeout: HANDSHAKE_MS,
      // Else those would do that any public authority has issued.
      requestCert: credentials.hasAuthorities,
      // Who has no certificate that is accepted hears why, in the protocol that he speaks.
      rejectUnauthorized: false,
    });
    this.#entrance = new Entrance(server, {
      identityOf: (socket) => identityOf(socket, credentials),
      plain: credentials.options.plainToo === true ? IN_PLAIN : PLAIN_REFUSED,
      take,
    });
    this.#changes = credentials.onChange((context) => server.setSecureContext(context));
  }

  accept(socket: Socket): void {
    this.#entrance.accept(socket);
  }

  /** Takes no more, and closes those that have not begun to speak. */
  [Symbol.dispose](): void {
    this.#entrance[Symbol.dispose]();
    this.#changes[Symbol.dispose]();
  }
}

const NOT_PLAIN =
  'this server speaks TLS: use https:// or rediss://, or give the certificates (--tls, QUORATE_CLIENT_TLS, or the option tls)';
const PLAIN_REFUSED: CallerIdentity = { ...IN_PLAIN, objection: NOT_PLAIN, nodeObjection: NOT_PLAIN };

const NOT_SHOWN =
  'a certificate is asked for here, and none was shown: give it with its key (--tls, QUORATE_CLIENT_TLS, or the option tls)';

function identityOf(socket: TLSSocket, { options }: Credentials): CallerIdentity {
  const certificate = socket.getPeerX509Certificate();
  const its = certificate && `the certificate of ${subjectOf(certificate)}`;
  if (certificate === undefined || !socket.authorized) {
    const code = String(socket.authorizationError);
    const fault =
      certificate === undefined ? NOT_SHOWN : faultOfChain(its!, certificate, code, 'tls.ca of this server');
    const objection = options.anyClient === true ? undefined : fault;
    return { isEncrypted: true, commonName: undefined, objection, nodeObjection: fault };
  }
  const { names = [] } = options;
  const nodeObjection =
    certificate.keyUsage !== undefined && !certificate.keyUsage.includes(USES.serverAuth)
      ? `${its} is a client's: a node needs one for servers too (extendedKeyUsage serverAuth)`
      : names.length > 0 && !names.some((name) => isFor(certificate, name, true))
        ? `${its} is for none of the names that nodes have here: ${names.join(', ')}`
        : undefined;
  return { isEncrypted: true, commonName: commonNameOf(certificate), objection: undefined, nodeObjection };
}
