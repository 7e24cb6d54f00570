/** Decides which requests to the HTTP port may change the cluster. */
import type { IncomingMessage } from 'node:http';
import { Sites } from '@quorate/gateways/internal';
import { hasAccessToken } from '../../http/access-token.ts';

const NO_TOKEN =
  'authentication is disabled, so changes need the token in the file dashboard.token of this node’s data directory: add ?token=TOKEN to the URL';

/**
 * Without authentication, a change needs the node's access token. A loopback address is no credential, because a
 * reverse proxy on the node's machine gives one to every visitor.
 */
export class WritePolicy {
  readonly #sites: Sites;
  readonly #token: string | undefined;

  constructor(allowedSites: readonly string[] | undefined, token: string | undefined) {
    this.#sites = new Sites('127.0.0.1', allowedSites);
    this.#token = token;
  }

  /**
   * Returns why the request is read-only, or undefined if it may write. With authentication, the user's permissions
   * apply as well.
   */
  refusal(request: IncomingMessage, hasUsers: boolean): string | undefined {
    const isTrusted = hasUsers || (this.#token !== undefined && hasAccessToken(request, this.#token));
    return isTrusted ? this.#sites.refusal(request) : NO_TOKEN;
  }
}
