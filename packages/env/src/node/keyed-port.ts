/**
 * Connections between processes that have a key in common: TLS with that key and no certificates, which both sides have to show that they know (RFC 4279, RFC 7905).
 * Version 1.2, since with 1.3 a wrong key ends as a fault of something else; what was recorded stays secret all the same when the key becomes known.
 */
import { constants } from 'node:crypto';
import type { Socket, TcpNetConnectOpts } from 'node:net';
import { connect, createServer, type TLSSocket } from 'node:tls';
import type { CallerIdentity } from '../net.ts';
import { Entrance, HANDSHAKE_MS, IN_PLAIN } from './entrance.ts';
import type { SharedKeys } from './shared-keys.ts';

const WITH_KEY = {
  ciphers: 'ECDHE-PSK-CHACHA20-POLY1305',
  minVersion: 'TLSv1.2',
  maxVersion: 'TLSv1.2',
} as const;

const NOT_PLAIN =
  'this process speaks only with those that have its key: give the same one (--data-key-file, dataKeyFile, or key)';
const PLAIN_REFUSED: CallerIdentity = { ...IN_PLAIN, objection: NOT_PLAIN, nodeObjection: NOT_PLAIN };
const KNOWN: CallerIdentity = { ...IN_PLAIN, isEncrypted: true };

export function dialWithKey(keys: SharedKeys, to: TcpNetConnectOpts): TLSSocket {
  const key = keys.forConnections;
  const socket = connect({
    ...to,
    ...WITH_KEY,
    // There is no certificate to be looked at.
    checkServerIdentity: () => undefined,
    pskCallback: () => key,
  });
  keys.follow(socket, key.identity);
  return socket;
}

export class KeyedPort implements Disposable {
  readonly #entrance: Entrance;

  constructor(keys: SharedKeys, take: (socket: Socket) => void) {
    const server = createServer({
      ...WITH_KEY,
      allowHalfOpen: true,
      handshakeTimeout: HANDSHAKE_MS,
      // With a ticket of before, nobody would be asked for a key.
      secureOptions: constants.SSL_OP_NO_TICKET,
      pskCallback(socket, identity) {
        keys.follow(socket, identity);
        return keys.ofConnection(identity) ?? null;
      },
    });
    this.#entrance = new Entrance(server, { identityOf: () => KNOWN, plain: PLAIN_REFUSED, take });
  }

  accept(socket: Socket): void {
    this.#entrance.accept(socket);
  }

  [Symbol.dispose](): void {
    this.#entrance[Symbol.dispose]();
  }
}
