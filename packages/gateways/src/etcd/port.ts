/** Serves gRPC (HTTP/2 with prior knowledge) and HTTP/1.1 on one port, detecting the protocol from the first bytes. */
import { createServer, type Server, type Socket } from 'node:net';
import { ConnectionLimiter, FIRST_CLIENTS, type Log } from '@quorate/env';
import { type Credentials, hasDescriptorFor, SecurePort } from '@quorate/env/node';
import { IDLE_TIMEOUT_MS, TCP_KEEP_ALIVE } from '../http/idle.ts';
import { rateLimitedWarning } from '../http/rate-limited-warning.ts';
import { PREFACE } from './h2/protocol.ts';

/** Takes over a connection, together with the bytes already read from it. */
type TakeConnection = (socket: Socket, head: Buffer) => void;

interface PortOptions {
  /** Names the port in log messages. Default: `etcd`. */
  readonly name?: string;
  readonly host: string;
  readonly port: number;
  readonly log: Log;
  readonly connectionsMax?: number | undefined;
  /** Enables TLS. */
  readonly credentials?: Credentials | undefined;
  readonly http2: TakeConnection;
  readonly http1: TakeConnection;
}

interface Port {
  readonly address: { readonly host: string; readonly port: number };
  /** Stops listening and closes connections whose protocol is not known yet. The HTTP servers close their own. */
  close(): Promise<void>;
}

/**
 * The inactivity timeout once a client has sent its first byte. Before that, the longer idle timeout applies, because
 * clients may connect well ahead of their first request.
 */
const FIRST_BYTES_TIMEOUT_MS = 10_000;
const METHODS: readonly string[] = ['GET ', 'POST ', 'HEAD ', 'PUT ', 'DELETE ', 'OPTIONS ', 'PATCH '];

/**
 * The ALPN preference order. gRPC clients offer only HTTP/2. Clients that offer both, such as curl, need the JSON
 * gateway.
 */
const PROTOCOLS: readonly string[] = ['http/1.1', 'h2'];

type Verdict = 'http2' | 'http1' | 'unclear' | 'foreign';

/** Detects the protocol from a connection's first bytes. Returns `unclear` if more bytes are needed. */
export function recognise(head: Buffer): Verdict {
  // Some clients send an extra empty line before a request line (RFC 9112, section 2.2).
  const text = head.toString('latin1', 0, PREFACE.length).replace(/^[\r\n]+/, '');
  if (text === '' && head.length >= PREFACE.length) return 'foreign';
  const preface = PREFACE.toString('latin1');
  // The first line of the preface is enough: no HTTP/1.1 method is called PRI.
  if (text.startsWith('PRI * HTTP/2')) return 'http2';
  if (METHODS.some((method) => text.startsWith(method))) return 'http1';
  if (preface.startsWith(text) || METHODS.some((method) => method.startsWith(text))) return 'unclear';
  return 'foreign';
}

/** Describes an unsupported protocol for the log. */
function describeForeign(head: Buffer): string {
  if (head[0] === 0x16 && head[1] === 0x03) return 'a TLS handshake (TLS is not enabled on this port: use http://)';
  if (head[0] === 0x2a || head.toString('latin1', 0, 4) === 'PING') return 'Redis commands';
  return `bytes that are neither HTTP/2 nor HTTP/1.1: ${JSON.stringify(head.toString('latin1', 0, 24))}`;
}

export async function listen(options: PortOptions): Promise<Port> {
  const { name = 'etcd' } = options;
  const undecided = new Set<Socket>();
  const limiter = new ConnectionLimiter(options.connectionsMax);
  const warn = rateLimitedWarning(options.log);
  const take = (socket: Socket): void => sniff(socket, undecided, options);
  const secure = options.credentials && new SecurePort(options.credentials, { protocols: PROTOCOLS, take });
  const server: Server = createServer({ noDelay: true, ...TCP_KEEP_ALIVE }, (socket) => {
    const address = socket.remoteAddress ?? '';
    const objection = hasDescriptorFor(limiter.taken < FIRST_CLIENTS ? 'first' : 'client', socket)
      ? limiter.objectionTo(address)
      : 'there are too few file descriptors: raise the limit (ulimit -n)';
    if (objection === undefined) {
      limiter.take(address);
      socket.once('close', () => limiter.leave(address));
      return secure === undefined ? take(socket) : secure.accept(socket);
    }
    socket.on('error', () => {});
    socket.destroy();
    warn(`${name} port: refusing connections, ${objection}`);
  });
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen(options.port, options.host, () => {
      server.off('error', reject);
      resolve();
    });
  });
  server.on('error', (error) => options.log.error(`${name} port failed`, { error: String(error) }));
  const address = server.address() as { address: string; port: number };
  return {
    address: { host: address.address, port: address.port },
    close() {
      const closed = new Promise<void>((resolve) => server.close(() => resolve()));
      for (const socket of undecided) socket.destroy();
      secure?.[Symbol.dispose]();
      return closed;
    },
  };
}

function sniff(socket: Socket, undecided: Set<Socket>, options: PortOptions): void {
  let head: Buffer = Buffer.alloc(0);
  const onData = (chunk: Buffer): void => {
    head = head.length === 0 ? chunk : Buffer.concat([head, chunk]);
    const verdict = recognise(head);
    if (verdict === 'unclear') {
      socket.setTimeout(FIRST_BYTES_TIMEOUT_MS);
      return;
    }
    settle();
    if (verdict === 'foreign') refuse(socket, head, options);
    else options[verdict](socket, head);
  };
  const drop = (): void => {
    settle();
    socket.on('error', () => {});
    socket.destroy();
  };
  // Remove only the listeners added here, because the socket has internal listeners too.
  const settle = (): void => {
    undecided.delete(socket);
    socket.setTimeout(0, drop);
    socket.off('data', onData).off('error', drop).off('close', drop);
  };
  undecided.add(socket);
  socket.setTimeout(IDLE_TIMEOUT_MS, drop);
  socket.on('data', onData).on('error', drop).on('close', drop);
}

function refuse(socket: Socket, head: Buffer, { log, name = 'etcd' }: PortOptions): void {
  log.warn(`${name} port: closed a connection that uses an unsupported protocol`, {
    peer: `${socket.remoteAddress}:${socket.remotePort}`,
    received: describeForeign(head),
  });
  socket.on('error', () => {});
  socket.destroy();
}
