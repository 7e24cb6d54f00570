import { connect, createServer, type Server, type Socket } from 'node:net';
import type { Address, Connection, ConnectionHandler, DatagramSocket, Listener, Net } from '../../net.ts';
import { native } from '../time/native-timers.ts';
import type { Turn } from '../time/turn.ts';
import type { Credentials } from '../tls/credentials.ts';
import { dialWithKey, KeyedPort } from '../tls/keyed-port.ts';
import { dialSecurely } from '../tls/secure-dial.ts';
import { SecurePort } from '../tls/secure-port.ts';
import { SharedKeys } from '../tls/shared-keys.ts';
import { callerOf } from '../tls/tls-acceptor.ts';
import { hasDescriptorFor } from './descriptors.ts';
import { allAddresses, plainAddress, sharedLookup } from './names.ts';
import { netError } from './net-errors.ts';
import { TcpConnection } from './tcp-connection.ts';
import { bindDatagramSocket } from './udp.ts';

const BACKLOG = 511;
/**
 * How long to try one address of a host before the next. With the Node.js default of 250 ms, a distant host is never
 * reached if its other address is unreachable.
 */
const ATTEMPT_MS = 1_000;

export class NodeNet implements Net {
  readonly #turn: Turn;
  readonly #highWaterBytes: number;
  readonly #secret: Credentials | SharedKeys | undefined;

  constructor(turn: Turn, highWaterBytes: number, secret?: Credentials | SharedKeys) {
    this.#turn = turn;
    this.#highWaterBytes = highWaterBytes;
    this.#secret = secret;
  }

  /** Returns a network that encrypts all TCP connections with `secret`. */
  secured(secret: Credentials | SharedKeys): NodeNet {
    return new NodeNet(this.#turn, this.#highWaterBytes, secret);
  }

  connect(to: Address, handler: ConnectionHandler): Connection {
    const options = {
      host: to.host,
      port: to.port,
      allowHalfOpen: true,
      // If an attempt times out during a slow DNS lookup, the next attempt reuses that lookup.
      lookup: sharedLookup,
      autoSelectFamily: true,
      autoSelectFamilyAttemptTimeout: ATTEMPT_MS,
    };
    const secret = this.#secret;
    const socket =
      secret === undefined
        ? connect(options)
        : secret instanceof SharedKeys
          ? dialWithKey(secret, options)
          : dialSecurely(secret, options);
    const connection = new TcpConnection(socket, to, this.#turn, this.#highWaterBytes);
    connection.attach(handler, secret === undefined ? 'connect' : 'secureConnect');
    return connection;
  }

  async listen(at: Address, accept: (connection: Connection) => ConnectionHandler | undefined): Promise<Listener> {
    const take = (socket: Socket): void => {
      const remote: Address = { host: plainAddress(socket.remoteAddress ?? ''), port: socket.remotePort ?? 0 };
      const connection = new TcpConnection(socket, remote, this.#turn, this.#highWaterBytes);
      if (!hasDescriptorFor('client', socket))
        connection.shortage = hasDescriptorFor('first', socket) ? 'some' : 'most';
      connection.caller = callerOf(socket);
      const handler = accept(connection);
      if (handler === undefined) socket.destroy();
      else connection.attach(handler);
    };
    const secret = this.#secret;
    const secure =
      secret instanceof SharedKeys ? new KeyedPort(secret, take) : secret && new SecurePort(secret, { take });
    const server = createServer({ allowHalfOpen: true }, (socket) => {
      // Without a listener, an error on a refused connection would crash the process.
      socket.on('error', () => {});
      if (!hasDescriptorFor('peer', socket)) return void socket.destroy();
      if (secure === undefined) take(socket);
      else secure.accept(socket);
    });
    await new Promise<void>((bound, failed) => {
      server.once('error', (cause) => failed(netError(`listen on ${at.host}:${at.port}`, cause)));
      // Without `exclusive`, `node:cluster` workers would share the port and be mistaken for each other.
      server.listen({ host: at.host, port: at.port, backlog: BACKLOG, exclusive: true }, () => bound());
    });
    return new TcpListener(server, secure);
  }

  bind(at: Address, receive: (from: Address, payload: Uint8Array) => void): Promise<DatagramSocket> {
    return bindDatagramSocket(at, receive);
  }

  addressesOf(host: string, preferred?: 4 | 6): Promise<readonly string[]> {
    return allAddresses(host, preferred);
  }
}

class TcpListener implements Listener {
  readonly address: Address;
  readonly #server: Server;
  readonly #secure: Disposable | undefined;

  constructor(server: Server, secure: Disposable | undefined) {
    this.#server = server;
    this.#secure = secure;
    const bound = server.address();
    if (bound === null || typeof bound === 'string') throw new TypeError('a TCP listener must have an IP address');
    this.address = { host: bound.address, port: bound.port };
    server.removeAllListeners('error');
    // An accept can fail, for example for lack of descriptors. The listener continues with the next connection.
    server.on('error', () => {});
  }

  close(): Promise<void> {
    // Do not wait for the callback of `server.close`: it fires only after all connections close, and those stay open.
    return new Promise((closed) => {
      if (!this.#server.listening) return closed();
      this.#server.close();
      this.#secure?.[Symbol.dispose]();
      native.setImmediate(closed);
    });
  }
}
