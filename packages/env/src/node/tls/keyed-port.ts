/**
 * TLS with a pre-shared key instead of certificates (RFC 4279, RFC 7905). Both sides prove that they know the key, and
 * ECDHE provides forward secrecy. It uses TLS 1.2 because 1.3 reports a wrong key as an unrelated error.
 */
import { constants } from 'node:crypto';
import type { Socket, TcpNetConnectOpts } from 'node:net';
import { connect, createServer, type TLSSocket } from 'node:tls';
import type { CallerIdentity } from '../../net.ts';
import type { SharedKeys } from './shared-keys.ts';
import { HANDSHAKE_MS, PLAINTEXT_PEER, TlsAcceptor } from './tls-acceptor.ts';

const WITH_KEY = {
  ciphers: 'ECDHE-PSK-CHACHA20-POLY1305',
  minVersion: 'TLSv1.2',
  maxVersion: 'TLSv1.2',
} as const;

const PLAINTEXT_OBJECTION =
  'this process accepts only peers that have its key: set the same key (--data-key-file, dataKeyFile, or key)';
const PLAIN_REFUSED: CallerIdentity = {
  ...PLAINTEXT_PEER,
  objection: PLAINTEXT_OBJECTION,
  nodeObjection: PLAINTEXT_OBJECTION,
};
const KNOWN: CallerIdentity = { ...PLAINTEXT_PEER, isEncrypted: true };

export function dialWithKey(keys: SharedKeys, to: TcpNetConnectOpts): TLSSocket {
  const key = keys.forConnections;
  const socket = connect({
    ...to,
    ...WITH_KEY,
    // There is no certificate to verify.
    checkServerIdentity: () => undefined,
    pskCallback: () => key,
  });
  keys.follow(socket, key.identity);
  return socket;
}

export class KeyedPort implements Disposable {
  readonly #acceptor: TlsAcceptor;

  constructor(keys: SharedKeys, take: (socket: Socket) => void) {
    const server = createServer({
      ...WITH_KEY,
      allowHalfOpen: true,
      handshakeTimeout: HANDSHAKE_MS,
      // Disable session tickets, because a resumed session would skip the key check.
      secureOptions: constants.SSL_OP_NO_TICKET,
      pskCallback(socket, identity) {
        keys.follow(socket, identity);
        return keys.ofConnection(identity) ?? null;
      },
    });
    this.#acceptor = new TlsAcceptor(server, { identityOf: () => KNOWN, plain: PLAIN_REFUSED, take });
  }

  accept(socket: Socket): void {
    this.#acceptor.accept(socket);
  }

  [Symbol.dispose](): void {
    this.#acceptor[Symbol.dispose]();
  }
}
