/** Request parsing and validation shared by the HTTP port and the etcd port. */
import type { IncomingMessage } from 'node:http';

/**
 * Returns the percent-decoded path of a request target. It also accepts the absolute form `http://host/path`, which
 * clients configured for a proxy send (RFC 9112, section 3.2.2).
 */
export function pathOf(url: string): string {
  const path = url.replace(/^https?:\/\/[^/?]*/i, '').split('?', 1)[0] || '/';
  if (!path.includes('%')) return path;
  try {
    return decodeURIComponent(path);
  } catch {
    return path;
  }
}

/** Returns the query parameters of a request target. */
export function queryOf(url: string): URLSearchParams {
  const at = url.indexOf('?');
  return new URLSearchParams(at < 0 ? '' : url.slice(at + 1));
}

interface Fault {
  readonly status: 400 | 501;
  readonly reason: string;
}

/** Finds protocol errors that Node's parser accepts. Returns undefined for a valid request. */
export function faultOf({ rawHeaders, headers }: IncomingMessage): Fault | undefined {
  let hosts = 0;
  for (let i = 0; i < rawHeaders.length; i += 2)
    if (rawHeaders[i]!.length === 4 && /^host$/i.test(rawHeaders[i]!)) hosts += 1;
  // A proxy and this server might each use a different one (RFC 9112, section 3.2).
  if (hosts > 1) return { status: 400, reason: `the request has ${hosts} Host headers: send exactly one` };
  const coding = headers['transfer-encoding'];
  // Node does not decode other codings, so the encoded body would be taken for the content (RFC 9112, section 6.1).
  if (coding === undefined || /^\s*chunked\s*$/i.test(coding)) return undefined;
  return {
    status: 501,
    reason: `the transfer coding "${coding}" is not supported: send the body unencoded or chunked`,
  };
}
