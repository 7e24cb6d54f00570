/**
 * `fetch` for URLs whose host is a service. Each attempt passes a dispatcher that redirects the connection to an
 * instance and delegates to the runtime's own. `response.url`, the `Host` header, the TLS server name and relative
 * redirects therefore keep the service's name, and no copy of undici is needed.
 */
import { invalid, shown } from '@quorate/engines/internal';
import { fieldOf } from '@quorate/patterns/base';
import { type AttemptOutcome, isIdempotent, outcomeOfStatus } from '../balancer/outcome.ts';
import type { ServiceDirectory } from '../balancer/service-directory.ts';
import { checkRouting, type RoutingOptions } from '../options.ts';
import { serviceOfHost } from '../registry/service-name.ts';

/** The options of `fetch`, and those that select an instance. */
export interface MeshRequestInit extends RequestInit, RoutingOptions {
  /**
   * Whether the request may be repeated after it may have reached an instance. By default this is true for GET, HEAD,
   * OPTIONS, PUT and DELETE. Set it for a POST whose server honours an `Idempotency-Key`.
   */
  readonly idempotent?: boolean | undefined;
}

/** The type of `mesh.fetch`. It can be passed wherever `fetch` is expected. */
export type MeshFetch = (input: string | URL | Request, init?: MeshRequestInit) => Promise<Response>;

/** How an attempt ended: with a response, or else with an error. */
interface FetchResult {
  readonly outcome: AttemptOutcome;
  readonly response?: Response;
  readonly error?: unknown;
}

interface DispatchOptions {
  readonly origin: string;
  readonly headers?: Record<string, string> | readonly string[];
}

interface Dispatcher {
  dispatch(options: DispatchOptions, handler: object): boolean;
}

/** Where undici keeps its global dispatcher. Node.js 26 adds the second, for handlers of the newer shape. */
const DISPATCHER_V1 = Symbol.for('undici.globalDispatcher.1');
const DISPATCHER_V2 = Symbol.for('undici.globalDispatcher.2');

/**
 * Sends the requests of one `fetch` call for the service to one instance. Redirects to other origins pass unchanged.
 */
class InstanceDispatcher implements Dispatcher {
  /** More than one means that a response, such as a redirect, has arrived. */
  requests = 0;
  readonly #url: URL;
  readonly #authority: string;
  readonly #next: Dispatcher | undefined;

  constructor(url: URL, authority: string, next: Dispatcher | undefined) {
    this.#url = url;
    this.#authority = authority;
    this.#next = next;
  }

  dispatch(options: DispatchOptions, handler: object): boolean {
    this.requests++;
    const globals = globalThis as unknown as Record<symbol, Dispatcher | undefined>;
    const next = this.#next ?? ('onHeaders' in handler ? undefined : globals[DISPATCHER_V2]) ?? globals[DISPATCHER_V1]!;
    const { origin, protocol, host } = this.#url;
    if (options.origin !== origin) return next.dispatch(options, handler);
    const headers = Array.isArray(options.headers) ? [...options.headers, 'host', host] : { ...options.headers, host };
    return next.dispatch({ ...options, origin: `${protocol}//${this.#authority}`, headers }, handler);
  }
}

export async function fetchService(
  directory: ServiceDirectory,
  input: string | URL | Request,
  init: MeshRequestInit = {},
): Promise<Response> {
  const request = input instanceof Request ? input : undefined;
  const url = serviceUrl(request?.url ?? (input as string | URL));
  checkRouting(init);
  const idempotent = init.idempotent ?? isIdempotent(String(init.method ?? request?.method ?? 'GET'));
  if (typeof idempotent !== 'boolean') throw invalid(`idempotent must be true or false, not ${shown(idempotent)}`);
  const signal = init.signal ?? request?.signal;
  signal?.throwIfAborted();
  const routing = directory.route(serviceOfHost(url.hostname), init);
  const route = routing instanceof Promise ? await routing : routing;
  const isReplayable = !isStream(init.body);
  let result: FetchResult | undefined;
  do {
    const next = (init as { dispatcher?: Dispatcher }).dispatcher;
    const dispatcher = DISPATCHER_V1 in globalThis ? new InstanceDispatcher(url, route.authority, next) : undefined;
    let attempt: FetchResult;
    try {
      const own = request?.body ? request.clone() : input;
      const response = await (dispatcher === undefined
        ? fetch(redirected(own, url, route.authority), init)
        : fetch(own, withDispatcher(init, dispatcher)));
      attempt = { outcome: outcomeOfStatus(response.status), response };
    } catch (error) {
      attempt = { outcome: outcomeOfError(error, dispatcher, signal), error };
    }
    route.settle(attempt.outcome);
    // A failed connection must not hide a response, or suggest that no instance has seen the request.
    if (result === undefined || attempt.outcome !== 'not-connected') {
      result?.response?.body?.cancel().catch(() => {});
      result = attempt;
    }
  } while (isReplayable && !signal?.aborted && route.retry(idempotent));
  if (result.response === undefined) throw result.error;
  return result.response;
}

/** For runtimes without undici, such as Deno, which would ignore a dispatcher and resolve the service's name in DNS. */
function redirected(input: string | URL | Request, url: URL, authority: string): string | Request {
  const target = `${url.protocol}//${authority}${url.pathname}${url.search}`;
  return input instanceof Request ? new Request(target, input) : target;
}

function withDispatcher(init: RequestInit, dispatcher: Dispatcher): RequestInit {
  if (Object.getPrototypeOf(init) === Object.prototype) return { ...init, dispatcher } as RequestInit;
  // A copy would lose the getters of a `Request` or an `AbortController` that is passed as the options.
  return new Proxy({}, { get: (_, name) => (name === 'dispatcher' ? dispatcher : Reflect.get(init, name)) });
}

function serviceUrl(given: string | URL): URL {
  let url: URL | undefined;
  try {
    url = new URL(given);
  } catch {
    // Reported below.
  }
  if (url?.protocol === 'http:' || url?.protocol === 'https:') return url;
  throw invalid(`mesh.fetch() needs a URL such as http://orders/path, whose host is a service, not ${shown(given)}`);
}

function isStream(body: unknown): boolean {
  return typeof body === 'object' && body !== null && (Symbol.asyncIterator in body || body instanceof ReadableStream);
}

function outcomeOfError(
  error: unknown,
  dispatcher: InstanceDispatcher | undefined,
  signal: AbortSignal | null | undefined,
): AttemptOutcome {
  if (signal?.aborted) return fieldOf(signal.reason, 'name') === 'TimeoutError' ? 'no-response' : 'cancelled';
  if (dispatcher === undefined) return 'no-response';
  const [cause, { requests }] = [fieldOf(error, 'cause'), dispatcher];
  if (requests === 1 && isConnectError(cause)) return 'not-connected';
  // Invalid options and forbidden redirects have no code of the network, and say nothing about the instance.
  return requests > 0 && isNetworkError(cause) ? 'no-response' : 'cancelled';
}

function isConnectError(error: unknown): boolean {
  // A host name with several addresses fails with one error for each.
  const errors = fieldOf(error, 'errors');
  if (Array.isArray(errors)) return errors.length > 0 && errors.every(isConnectError);
  const call = fieldOf(error, 'syscall');
  return call === 'connect' || call === 'getaddrinfo' || fieldOf(error, 'code') === 'UND_ERR_CONNECT_TIMEOUT';
}

/** The codes with which undici rejects the caller's own request. */
const REQUEST_ERRORS: readonly unknown[] = [
  'UND_ERR_INVALID_ARG',
  'UND_ERR_NOT_SUPPORTED',
  'UND_ERR_REQ_CONTENT_LENGTH_MISMATCH',
];

function isNetworkError(error: unknown): boolean {
  const code = fieldOf(error, 'code');
  return (typeof code === 'string' && !REQUEST_ERRORS.includes(code)) || fieldOf(error, 'name') === 'HTTPParserError';
}
