/** Decides which requests to the HTTP port may change the cluster. */
import type { IncomingMessage } from 'node:http';
import { Sites } from '@quorate/gateways/internal';

const LOOPBACK = /^(?:::1|(?:::ffff:)?127(?:\.\d{1,3}){3})$/;
/** Headers that proxies add. With a proxy, the remote address does not identify the client. */
const PROXY_HEADERS = ['forwarded', 'x-forwarded-for', 'x-real-ip', 'via'];

/**
 * Without authentication, a client's address is its only credential. So writes are accepted only from the node's own
 * machine: from programs, and from browser pages that this node served. Other host names that resolve to it are
 * refused, which prevents DNS rebinding.
 */
export class WritePolicy {
  readonly #sites: Sites;

  constructor(allowedSites: readonly string[] | undefined) {
    this.#sites = new Sites('127.0.0.1', allowedSites);
  }

  /**
   * Returns why the request is read-only, or undefined if it may write. With authentication, the user's permissions
   * apply as well.
   */
  refusal(request: IncomingMessage, hasUsers = false): string | undefined {
    if (hasUsers) return this.#sites.refusal(request);
    const { remoteAddress = '', localAddress } = request.socket;
    // A connection from one of the machine's own addresses is local too.
    const isHere = LOOPBACK.test(remoteAddress) || (remoteAddress !== '' && remoteAddress === localAddress);
    if (!isHere || PROXY_HEADERS.some((name) => request.headers[name] !== undefined)) {
      return 'authentication is disabled, so changes are accepted only from this node’s machine: open the dashboard there, or use a tunnel (ssh -L)';
    }
    return this.#sites.refusal(request);
  }
}
