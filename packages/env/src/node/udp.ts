import { createSocket, type RemoteInfo, type Socket } from 'node:dgram';
import { isIP } from 'node:net';
import { type Address, DATAGRAM_MAX_BYTES, type DatagramSocket } from '../net.ts';
import { KnownNames } from './known-names.ts';
import { plainAddress, type Resolved, resolveName } from './names.ts';
import { netError } from './net-errors.ts';

/**
 * A name with addresses of both families stands for its IPv4 address, to those who bind to it as to those who send to it: a datagram tells nobody that it went
 * to the other one.
 */
export async function bindDatagramSocket(
  at: Address,
  receive: (from: Address, payload: Uint8Array) => void,
): Promise<DatagramSocket> {
  const doing = `bind UDP ${at.host}:${at.port}`;
  const host = isIP(at.host) !== 0 || at.host === '' ? at.host : await ownAddress(at.host, doing);
  const isIPv6 = isIP(host) === 6;
  const names = new KnownNames(!isIPv6 ? [4] : /^[0:]+$/.test(host) ? [4, 6] : [6]);
  const socket = createSocket({
    type: isIPv6 ? 'udp6' : 'udp4',
    lookup: isIPv6 ? lookupForIPv6(names) : lookupOf(names),
  });
  try {
    await new Promise<void>((bound, failed) => {
      socket.once('error', (cause) => failed(netError(doing, cause)));
      // Else workers of `node:cluster` would all be given the same socket.
      socket.bind({ port: at.port, address: host, exclusive: true }, () => bound());
    });
  } catch (error) {
    socket.close();
    throw error;
  }
  socket.removeAllListeners('error');
  return new NodeDatagramSocket(socket, names, receive);
}

function ownAddress(name: string, doing: string): Promise<string> {
  return new Promise((done, failed) =>
    resolveName(name, [4, 6], (error, address) => (error === null ? done(address) : failed(netError(doing, error)))),
  );
}

class NodeDatagramSocket implements DatagramSocket {
  readonly address: Address;
  readonly #socket: Socket;
  readonly #names: KnownNames;
  #closed = false;

  constructor(socket: Socket, names: KnownNames, receive: (from: Address, payload: Uint8Array) => void) {
    this.#socket = socket;
    this.#names = names;
    const bound = socket.address();
    this.address = { host: bound.address, port: bound.port };
    socket.on('message', (payload: Uint8Array, from: RemoteInfo) => {
      if (!this.#closed) receive({ host: plainAddress(from.address), port: from.port }, payload);
    });
    // What a datagram socket reports after binding concerns single datagrams, and those may get lost.
    socket.on('error', ignore);
  }

  send(to: Address, payload: Uint8Array): void {
    if (payload.length > DATAGRAM_MAX_BYTES) {
      throw new RangeError(`datagram of ${payload.length} bytes: at most ${DATAGRAM_MAX_BYTES}, split it`);
    }
    // Addresses come from others, and Node.js throws at one that leads nowhere.
    if (this.#closed || to.port === 0) return;
    // To a name it leaves later, and by then the sender may have put the next one into the same bytes.
    this.#socket.send(isIP(to.host) === 0 ? Uint8Array.from(payload) : payload, to.port, to.host, ignore);
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    // The last words to names have not left yet.
    this.#names.hurry();
    this.#socket.close();
  }
}

function ignore(): void {}

type Lookup = (host: string, options: object, done: Resolved) => void;

/** As `dns.lookup` is called. A literal address needs no thread of the pool. */
function lookupOf(names: KnownNames): Lookup {
  return (host, _options, done) => {
    const family = isIP(host);
    if (family !== 0) done(null, host, family);
    else names.resolve(host, done);
  };
}

/** A socket for both families reaches IPv4 by addresses that are written as IPv6 ones. */
function lookupForIPv6(names: KnownNames): Lookup {
  const lookup = lookupOf(names);
  return (host, options, done) =>
    lookup(host, options, (error, address, family) => done(error, family === 4 ? `::ffff:${address}` : address, 6));
}
