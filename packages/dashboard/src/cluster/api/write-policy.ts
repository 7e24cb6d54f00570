/** Decides which requests to the HTTP port may change the cluster. */
import type { IncomingMessage } from 'node:http';
import { Sites } from '@quorate/gateways/internal';
import { hasAccessToken, presentedToken } from '../../http/access-token.ts';

/**
 * Without authentication, a change needs the node's access token. A loopback address is no credential, because a
 * reverse proxy on the node's machine gives one to every visitor.
 */
export class WritePolicy {
  readonly #sites: Sites;
  readonly #token: string | undefined;
  readonly #tokenFile: string;

  constructor(
    allowedSites: readonly string[] | undefined,
    token: string | undefined,
    tokenFile: string = 'dashboard.token',
  ) {
    this.#sites = new Sites('127.0.0.1', allowedSites);
    this.#token = token;
    this.#tokenFile = tokenFile;
  }

  /**
   * Returns why the request is read-only, or undefined if it may write. With authentication, the user's permissions
   * apply as well.
   */
  refusal(request: IncomingMessage, hasUsers: boolean): string | undefined {
    const isTrusted = hasUsers || (this.#token !== undefined && hasAccessToken(request, this.#token));
    if (isTrusted) return this.#sites.refusal(request);
    const why =
      presentedToken(request) === undefined ? 'authentication is disabled' : 'your token is not that of this node';
    return `${why}, so changes need the token in its file ${this.#tokenFile}: add ?token=TOKEN to the URL`;
  }
}
