/**
 * The dashboard's HTTP interface. It ignores the path, so it works under any prefix and behind a proxy that rewrites
 * paths.
 *
 *     GET                          the page
 *     GET  ?file=NAME              its script, style sheet and icon
 *     GET  ?api=session            the sections, and whether the user may act
 *     GET  ?api=cluster            the members of a Quorate cluster
 *     GET  ?api=view&section=…     a view
 *     GET  ?api=value&digest=…     the whole text of a value in that view
 *     POST ?api=preview&section=…  what an action would do
 *     POST ?api=action&section=…   an action
 *
 * The query of an action names its target, for access logs. Its other parameters are a JSON object in the body.
 */

import type { DashboardApi } from '../api.ts';
import { HttpError, notFound } from '../section.ts';
import type { Params } from '../views.ts';
import { parametersIn } from './body.ts';
import { fileReply, pageReply } from './page.ts';
import { failureReply, jsonReply, type Reply, refusalReply } from './replies.ts';

/** A request of any framework. */
export interface HttpRequest {
  readonly method: string;
  /** A path or a whole URL, with the query. */
  readonly url: string;
  header(name: string): string | undefined;
  /** Rejects if the body is too large. */
  body(): Promise<string>;
  /** The framework's own object, for `authorize`. */
  readonly native: unknown;
}

const QUERY_LENGTH_MAX = 8192;

interface RouterOptions {
  /** Prepares an error for the browser. */
  readonly redact?: (error: unknown) => unknown;
  /** Is told about every action that was attempted. */
  readonly audit?: (entry: { command: string; about: string; error?: string }) => void;
}

export class Router {
  readonly #api: DashboardApi;
  readonly #authorize: (native: unknown) => Promise<unknown>;
  readonly #options: Required<RouterOptions>;

  constructor(api: DashboardApi, authorize: (native: unknown) => Promise<unknown>, options: RouterOptions = {}) {
    this.#api = api;
    this.#authorize = authorize;
    this.#options = { redact: (error) => error, audit() {}, ...options };
  }

  /** Rejects only if `authorize` does. */
  async respond(request: HttpRequest): Promise<Reply> {
    const access = await this.#authorize(request.native);
    if (access !== true && access !== 'read-only')
      return refusalReply(request.url, 403, 'You are not authorised to use this dashboard.');
    return this.#route(request, access === 'read-only').catch((error: unknown) =>
      failureReply(error, this.#options.redact),
    );
  }

  async #route(request: HttpRequest, isReadOnly: boolean): Promise<Reply> {
    const params = paramsOf(request.url);
    const { api, file } = params;
    const methods = api === 'action' || api === 'preview' ? ['POST'] : ['GET', 'HEAD'];
    if (!methods.includes(request.method))
      return jsonReply(405, { message: `Use ${methods[0]}.` }, { allow: methods.join(', ') });
    if (api === undefined) return file === undefined ? pageReply() : fileReply(file);
    if (!isFromOwnPage(request))
      throw new HttpError(403, 'Cross-site requests are refused. A proxy on plain HTTP must forward the Host header.');
    switch (api) {
      case 'session':
        return jsonReply(200, this.#api.session(isReadOnly));
      case 'cluster':
        return jsonReply(200, await this.#api.cluster());
      case 'view':
        return jsonReply(200, await this.#api.view(params));
      case 'value':
        return jsonReply(200, { text: await this.#api.value(params) });
      case 'preview':
      case 'action': {
        if (isReadOnly) throw new HttpError(403, 'The dashboard is read-only.');
        // The query wins, so that an access log shows what was done.
        const all = { ...parametersIn(await request.body()), ...params };
        return jsonReply(200, api === 'action' ? { message: await this.#act(all) } : await this.#api.preview(all));
      }
      default:
        throw notFound(`There is no API ${api}.`);
    }
  }

  async #act(params: Params): Promise<string> {
    // The value of a signal is the user's data, which does not belong in a log. Nor do the packed ids of a list.
    const { api: _, value: __, ids: ___, section, action, ...target } = params;
    const about = String(new URLSearchParams(target)).slice(0, QUERY_LENGTH_MAX);
    const entry = { command: `${section}-${action}`, about };
    try {
      const message = await this.#api.act(params);
      this.#options.audit(entry);
      return message;
    } catch (error) {
      this.#options.audit({ ...entry, error: (error as Error).message });
      throw error;
    }
  }
}

function paramsOf(url: string): Params {
  const query = /\?(.*)/s.exec(url)?.[1] ?? '';
  if (query.length > QUERY_LENGTH_MAX) throw new HttpError(414, `The query has over ${QUERY_LENGTH_MAX} characters.`);
  // An access token must reach neither a view's links nor the audit log.
  const { token: _, ...params } = Object.fromEntries(new URLSearchParams(query));
  return params;
}

/**
 * Another site cannot send the custom header without a CORS preflight. The application's CORS middleware may approve
 * that, so the origin is checked too. Browsers send `Sec-Fetch-Site` only over HTTPS and to loopback addresses.
 */
function isFromOwnPage({ header }: HttpRequest): boolean {
  if (header('x-quorate-dashboard') === undefined) return false;
  const [site, origin] = [header('sec-fetch-site'), header('origin')];
  if (site !== undefined) return site === 'same-origin';
  return origin === undefined || (URL.canParse(origin) && new URL(origin).host === header('host'));
}
