/**
 * Which headers cross the proxy (RFC 9110, section 7.6.1). Lists of headers have the form of `rawHeaders`: names and
 * values alternate, so their order, case and repetitions survive.
 */
import type { IncomingMessage, OutgoingMessage } from 'node:http';

type Head = Pick<IncomingMessage, 'rawHeaders'>;

const HOP_BY_HOP = ['connection', 'keep-alive', 'te', 'transfer-encoding', 'upgrade'];
const PROXY_ONLY = ['proxy-authenticate', 'proxy-authorization', 'proxy-connection'];
/**
 * `Exchange` writes the framing again. `Content-Length` must come last, because Node.js corrupts the non-ASCII bytes of
 * a `Content-Disposition` that follows it.
 */
const FRAMING = ['content-length', 'trailer'];
const NOT_IN_RESPONSES = new Set([...HOP_BY_HOP, ...PROXY_ONLY, ...FRAMING]);
const NOT_IN_REQUESTS = new Set([...NOT_IN_RESPONSES, 'host', 'x-forwarded-for']);

const VIA = '1.1 quorate';
/** A request that has passed this many proxies is taken to be in a loop. */
const HOPS_MAX = 8;

/**
 * Returns the headers to send upstream, apart from `Host`, the framing and an upgrade. `Exchange` adds those, so that a
 * client cannot remove them by naming them in `Connection`.
 *
 * @param isDropped Receives each name in lower case.
 */
export function requestHeaders(request: IncomingMessage, isDropped?: (name: string) => boolean): string[] {
  const { headers, socket } = request;
  const forwarded = endToEnd(request, NOT_IN_REQUESTS, isDropped);
  const [earlier, client = 'unknown'] = [headers['x-forwarded-for'], socket.remoteAddress];
  forwarded.push('X-Forwarded-For', earlier === undefined ? client : `${earlier}, ${client}`, 'Via', VIA);
  if (headers['x-forwarded-proto'] === undefined) forwarded.push('X-Forwarded-Proto', 'http');
  return forwarded;
}

/** Returns the headers to send to the client, apart from the framing. */
export function responseHeaders(response: Head): string[] {
  return endToEnd(response, NOT_IN_RESPONSES);
}

/** Whether the body has a transfer coding that the proxy would remove from the headers without decoding it. */
export function hasUnknownCoding({ headers }: IncomingMessage): boolean {
  return (headers['transfer-encoding']?.toLowerCase() ?? 'chunked') !== 'chunked';
}

/** Copies the trailers of a complete message. Node.js sends them only if the body is chunked. */
export function copyTrailers({ rawTrailers }: IncomingMessage, to: OutgoingMessage): void {
  if (rawTrailers.length === 0) return;
  const kept = withoutHeaders(rawTrailers, (name) => NOT_IN_REQUESTS.has(name) || name.startsWith('quorate-'));
  to.addTrailers(kept.flatMap((name, at): [string, string][] => (at % 2 === 0 ? [[name, kept[at + 1]!]] : [])));
}

export function isLooping({ headers: { via } }: IncomingMessage): boolean {
  return via !== undefined && via.split(VIA).length > HOPS_MAX;
}

/** Formats the head of a message. The lines come from Node's parser, so they contain no line breaks. */
export function formatHead(startLine: string, headers: readonly string[]): Buffer {
  let head = `${startLine}\r\n`;
  for (let at = 0; at < headers.length; at += 2) head += `${headers[at]}: ${headers[at + 1]}\r\n`;
  return Buffer.from(`${head}\r\n`, 'latin1');
}

function withoutHeaders(headers: readonly string[], isDropped: (name: string) => boolean): string[] {
  return headers.filter((_, at) => !isDropped(headers[at - (at % 2)]!.toLowerCase()));
}

function endToEnd({ rawHeaders }: Head, dropped: ReadonlySet<string>, isDropped?: (name: string) => boolean): string[] {
  const kept: string[] = [];
  const named: string[] = [];
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const name = rawHeaders[at]!.toLowerCase();
    const value = rawHeaders[at + 1]!;
    if (!dropped.has(name) && isDropped?.(name) !== true) kept.push(rawHeaders[at]!, value);
    else if (name === 'connection' && value !== 'keep-alive') named.push(...value.toLowerCase().split(/\s*,\s*/));
  }
  return named.length === 0 ? kept : withoutHeaders(kept, (name) => named.includes(name));
}
