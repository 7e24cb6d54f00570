/** Writes a {@link Problem} to a client of `node:http`. */
import { type ServerResponse, STATUS_CODES } from 'node:http';
import type { Duplex } from 'node:stream';
import type { Problem } from './protocol.ts';

export function respond(response: ServerResponse, { status, headers, body }: Problem): void {
  if (!response.headersSent) response.writeHead(status, headers).end(body);
}

/** Answers an upgrade request, for which Node.js provides only the socket. */
export function respondOnSocket(socket: Duplex, { status, headers, body }: Problem): void {
  const all = { ...headers, connection: 'close', 'content-length': Buffer.byteLength(body) };
  const lines = Object.entries(all).map(([name, value]) => `${name}: ${value}\r\n`);
  socket.end(`HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n${lines.join('')}\r\n${body}`, () => socket.destroy());
}
