import { createSocket, type RemoteInfo, type Socket } from 'node:dgram';
import { isIP } from 'node:net';
import { type Address, DATAGRAM_MAX_BYTES, type DatagramSocket } from '../../net.ts';
import { DnsCache } from './dns-cache.ts';
import { plainAddress, type Resolved, resolveName } from './names.ts';
import { netError } from './net-errors.ts';

/**
 * Binds a UDP socket. A dual-stack host name resolves to its IPv4 address for both binding and sending. The two must
 * agree, because a datagram sent to the wrong address is lost silently.
 */
export async function bindDatagramSocket(
  at: Address,
  receive: (from: Address, payload: Uint8Array) => void,
): Promise<DatagramSocket> {
  const doing = `bind UDP ${at.host}:${at.port}`;
  const host = isIP(at.host) !== 0 || at.host === '' ? at.host : await ownAddress(at.host, doing);
  const isIPv6 = isIP(host) === 6;
  const names = new DnsCache(!isIPv6 ? [4] : /^[0:]+$/.test(host) ? [4, 6] : [6]);
  const socket = createSocket({
    type: isIPv6 ? 'udp6' : 'udp4',
    lookup: isIPv6 ? lookupForIPv6(names) : lookupOf(names),
  });
  try {
    await new Promise<void>((bound, failed) => {
      socket.once('error', (cause) => failed(netError(doing, cause)));
      // Without `exclusive`, all `node:cluster` workers would share one socket.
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
  readonly #names: DnsCache;
  #closed = false;

  constructor(socket: Socket, names: DnsCache, receive: (from: Address, payload: Uint8Array) => void) {
    this.#socket = socket;
    this.#names = names;
    const bound = socket.address();
    this.address = { host: bound.address, port: bound.port };
    socket.on('message', (payload: Uint8Array, from: RemoteInfo) => {
      if (!this.#closed) receive({ host: plainAddress(from.address), port: from.port }, payload);
    });
    // Errors after binding concern individual datagrams, which are allowed to be lost.
    socket.on('error', ignore);
  }

  send(to: Address, payload: Uint8Array): void {
    if (payload.length > DATAGRAM_MAX_BYTES) {
      throw new RangeError(`datagram of ${payload.length} bytes exceeds the limit of ${DATAGRAM_MAX_BYTES}: split it`);
    }
    // Addresses come from peers, and Node.js throws on port 0.
    if (this.#closed || to.port === 0) return;
    // Copy the payload if a DNS lookup is needed, because the caller may reuse the buffer before it is sent.
    this.#socket.send(isIP(to.host) === 0 ? Uint8Array.from(payload) : payload, to.port, to.host, ignore);
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    // Send the datagrams that are still waiting for a DNS lookup.
    this.#names.flush();
    this.#socket.close();
  }
}

function ignore(): void {}

type Lookup = (host: string, options: object, done: Resolved) => void;

/** Adapts `names` to the signature of `dns.lookup`. IP addresses bypass the thread pool. */
function lookupOf(names: DnsCache): Lookup {
  return (host, _options, done) => {
    const family = isIP(host);
    if (family !== 0) done(null, host, family);
    else names.resolve(host, done);
  };
}

/** Like `lookupOf`, for a dual-stack socket, which needs IPv4 addresses in IPv4-mapped form. */
function lookupForIPv6(names: DnsCache): Lookup {
  const lookup = lookupOf(names);
  return (host, options, done) =>
    lookup(host, options, (error, address, family) => done(error, family === 4 ? `::ffff:${address}` : address, 6));
}
