/** `fetch` for URLs whose host is a service, with the retries that are safe. */
import { Readable } from 'node:stream';
import { EngineError } from '@quorate/engines';
import { invalid, shown } from '@quorate/engines/internal';
import { fieldOf } from '@quorate/patterns/base';
import type { Route } from '../balancer/balancer.ts';
import {
  type AttemptOutcome,
  type Failure,
  isIdempotent,
  outcomeOfFailure,
  outcomeOfStatus,
} from '../balancer/outcome.ts';
import type { ServiceDirectory } from '../balancer/service-directory.ts';
import { checkRouting, type RoutingOptions } from '../options.ts';
import { serviceOfHost } from '../registry/service-name.ts';
import { StreamedBody } from './streamed-body.ts';
import { type Dispatcher, hasUndici, type InstanceDispatcher, type UndiciTransport } from './undici-transport.ts';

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
  readonly isSent: boolean;
  readonly response?: Response;
  readonly error?: unknown;
}

/** One call of `mesh.fetch`. */
interface Call {
  readonly transport: UndiciTransport;
  readonly input: string | URL | Request;
  readonly init: MeshRequestInit & { readonly dispatcher?: unknown };
  readonly url: URL;
  readonly signal: AbortSignal | null | undefined;
}

export async function fetchService(
  directory: ServiceDirectory,
  transport: UndiciTransport,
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
  if (transport.dialer.isSecure) {
    if (!hasUndici()) throw new EngineError('unsupported', 'mesh.fetch() supports TLS only on Node.js: use the proxy');
    await transport.dialer.credentials();
  }
  const routing = directory.route(serviceOfHost(url.hostname), init);
  const route = routing instanceof Promise ? await routing : routing;
  const isReplayable = !isStream(init.body);
  let result: FetchResult | undefined;
  do {
    const attempt = await send({ transport, input, init, url, signal }, route);
    route.settle(attempt.outcome);
    // A failed connection must not hide a response, or suggest that no instance has seen the request.
    if (result === undefined || attempt.isSent) {
      result?.response?.body?.cancel().catch(() => {});
      result = attempt;
    }
  } while (isReplayable && !signal?.aborted && route.retry(idempotent));
  if (result.response === undefined) throw result.error;
  return result.response;
}

async function send(call: Call, route: Route): Promise<FetchResult> {
  const { transport, input, init, url } = call;
  const dispatcher = hasUndici() ? transport.dispatcherFor(route, init.dispatcher as Dispatcher) : undefined;
  const body = dispatcher !== undefined && isStream(init.body) ? new StreamedBody(init.body) : undefined;
  const beganAt = performance.now();
  try {
    const own = input instanceof Request && input.body ? input.clone() : input;
    const response = await (dispatcher === undefined
      ? fetch(redirected(own, url, route.authority), init)
      : fetch(own, overridden(init, { dispatcher, ...(body && { body }) })));
    return { outcome: dispatcher?.hasLeft ? 'success' : outcomeOfStatus(response.status), isSent: true, response };
  } catch (error) {
    // The instance has answered with a redirect, and is not responsible for its target.
    if (dispatcher?.hasLeft) return { outcome: 'success', isSent: true, error };
    const failure = failureOf(call, fieldOf(error, 'cause'), { dispatcher, body, beganAt });
    return { outcome: outcomeOfFailure(failure), isSent: failure.kind !== 'not-connected', error };
  }
}

interface Observed {
  readonly dispatcher: InstanceDispatcher | undefined;
  readonly body: StreamedBody | undefined;
  readonly beganAt: number;
}

function failureOf({ transport, input, signal }: Call, error: unknown, observed: Observed): Failure {
  const { dispatcher, body, beganAt } = observed;
  const bodyStalledMs = body?.stalledMs ?? 0;
  if (signal?.aborted) {
    if (fieldOf(signal.reason, 'name') !== 'TimeoutError') return { kind: 'cancelled' };
    const waitedMs = performance.now() - (body?.progressAt ?? beganAt);
    return { kind: 'timed-out', isCallersDeadline: true, waitedMs, bodyStalledMs };
  }
  if (dispatcher === undefined) return { kind: 'broken', error, wasIdle: false, bodyStalledMs };
  const hasRequestFailed = input instanceof Request && input.body !== null && Readable.isErrored(input.body as never);
  if (body?.hasFailed || hasRequestFailed) return { kind: 'cancelled' };
  if (dispatcher.requests === 1 && transport.isConnectError(error)) return { kind: 'not-connected', error };
  // Invalid options and forbidden redirects have no code of the network, and say nothing about the instance.
  if (dispatcher.requests === 0 || !isNetworkError(error)) return { kind: 'cancelled' };
  return { kind: 'broken', error, wasIdle: transport.wasIdle(error), bodyStalledMs };
}

/** For runtimes without undici, such as Deno, which would ignore a dispatcher and resolve the service's name in DNS. */
function redirected(input: string | URL | Request, url: URL, authority: string): string | Request {
  const target = `${url.protocol}//${authority}${url.pathname}${url.search}`;
  return input instanceof Request ? new Request(target, input) : target;
}

function overridden(init: RequestInit, changes: object): RequestInit {
  if (Object.getPrototypeOf(init) === Object.prototype) return { ...init, ...changes };
  // A copy would lose the getters of a `Request` or an `AbortController` that is passed as the options.
  return new Proxy({}, { get: (_, name) => Reflect.get(Object.hasOwn(changes, name) ? changes : init, name) });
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

function isStream(body: unknown): body is AsyncIterable<unknown> {
  return typeof body === 'object' && body !== null && (Symbol.asyncIterator in body || body instanceof ReadableStream);
}

/** The codes with which undici rejects the caller's own request. */
const REQUEST_ERRORS: readonly unknown[] = [
  'UND_ERR_INVALID_ARG',
  'UND_ERR_NOT_SUPPORTED',
  'UND_ERR_REQ_CONTENT_LENGTH_MISMATCH',
];

function isNetworkError(error: unknown): boolean {
  if (error instanceof EngineError) return false;
  const code = fieldOf(error, 'code');
  return (typeof code === 'string' && !REQUEST_ERRORS.includes(code)) || fieldOf(error, 'name') === 'HTTPParserError';
}
