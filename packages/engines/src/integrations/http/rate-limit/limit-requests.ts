import type { ServerResponse } from 'node:http';
import type { RateLimitKeyOptions } from '../../../features/rate-limit/options.ts';
import { checkLimit, type RateLimiter } from '../../../features/rate-limit/rate-limiter.ts';
import { invalid, isEngineError } from '../../../runtime/errors/engine-error.ts';
import { checkFrom, checkFunction, checkKnown, type Names } from '../../../runtime/validation/arguments.ts';
import {
  addressOfHonoRequest,
  addressOfNodeRequest,
  type HonoRequest,
  keyOfAddress,
  type NodeRequest,
} from './client-address.ts';
import { type Admission, admissionOf, PROBLEM_TYPE, UNAVAILABLE } from './responses.ts';

/** Options of {@link limitRequests}. `R` is the request of Express or Fastify, or the context of Hono. */
// biome-ignore lint/suspicious/noExplicitAny: none of the three frameworks is imported
export interface LimitRequestsOptions<R = any> {
  /**
   * Returns the key whose allowance the request uses, such as the id of the authenticated user. Without this function,
   * or if it returns undefined, null or `''`, the key is the client's IP address.
   *
   * IPv6 addresses share a key if they have the same /56 prefix.
   */
  key?(request: R): RateLimitKeyOptions['key'] | null | Promise<RateLimitKeyOptions['key'] | null>;
  /** The cost of a request, or a function that returns it. A cost of 0 exempts the request. Default 1. */
  readonly amount?: number | ((request: R) => number | Promise<number>) | undefined;
}

/** Middleware for `app.use()` in Express and Hono. In Fastify, a plugin for `app.register()`, or a hook. */
// biome-ignore lint/suspicious/noExplicitAny: none of the three frameworks is imported
export type RateLimitMiddleware = (...parameters: any[]) => any;

const OPTIONS: Names<LimitRequestsOptions> = { key: true, amount: true };

const NO_ADDRESS =
  "limitRequests() cannot find the client's address, so such requests share one limit: pass a key function";
const EXEMPT: Admission = { headers: [] };

type Next = (error?: unknown) => void;

interface FastifyReply {
  getHeader(name: string): unknown;
  header(name: string, value: string): FastifyReply;
  code(status: number): FastifyReply;
  send(body: string): unknown;
}

interface HonoContext extends HonoRequest {
  readonly finalized: boolean;
  readonly res: { readonly status: number };
  header(name: string, value: string, options?: { readonly append: boolean }): void;
  body(body: string, status: number): unknown;
}

/**
 * Creates middleware that applies `limit` to each client separately, across all instances. It responds with 429 and
 * `Retry-After` when a client has used up its allowance, and adds `RateLimit` and `RateLimit-Policy` headers.
 *
 * If the backend is unreachable, it responds with 503, unless the limit has `onFailure: 'allow'`.
 *
 * The headers are those of the IETF draft `draft-ietf-httpapi-ratelimit-headers`.
 *
 * @example
 * const limit = shared.limit('api', { max: 100, windowMs: 60_000 });
 * app.use(limitRequests(limit, { key: (request) => request.user?.id }));
 */
// biome-ignore lint/suspicious/noExplicitAny: none of the three frameworks is imported
export function limitRequests<R = any>(limit: RateLimiter, options: LimitRequestsOptions<R> = {}): RateLimitMiddleware {
  const gate = new RequestGate(limit, options);
  const middleware: RateLimitMiddleware = (first, second, third) => {
    if (typeof first?.addHook === 'function') {
      first.addHook('onRequest', middleware);
      return third?.();
    }
    if (typeof third === 'function')
      return void (typeof second?.hijack === 'function' ? serveFastify : serveExpress)(gate, first, second, third);
    if (typeof second === 'function' && typeof first?.req?.header === 'function') return serveHono(gate, first, second);
    throw invalid('limitRequests(limit) must be passed to use() of Express or Hono, or to register() of Fastify');
  };
  // Otherwise Fastify applies the hook only to routes that the plugin itself registers.
  return Object.assign(middleware, { [Symbol.for('skip-override')]: true });
}

/** The part of the middleware that is the same in every framework. */
class RequestGate {
  readonly #limit: RateLimiter;
  readonly #options: LimitRequestsOptions;

  constructor(limit: RateLimiter, options: LimitRequestsOptions) {
    checkLimit(limit);
    checkKnown('limitRequests', options, OPTIONS);
    const { key, amount = 1 } = options;
    if (key !== undefined) checkFunction('key', key);
    if (typeof amount !== 'function' && checkFrom('amount', amount, 0) > limit.capacity)
      throw invalid(`amount must be at most ${limit.capacity}, the capacity of the limit, not ${amount}`);
    this.#limit = limit;
    this.#options = options;
  }

  async admit<R>(
    request: R,
    addressOf: (request: R, warn: (message: string) => void) => string | undefined,
  ): Promise<Admission> {
    const [limit, options] = [this.#limit, this.#options];
    const amount = typeof options.amount === 'function' ? await options.amount(request) : options.amount;
    if (amount === 0) return EXEMPT;
    const key = this.#keyOf(await options.key?.(request), () => addressOf(request, this.#warn));
    try {
      return admissionOf(limit, await limit.tryAcquire({ key, amount }));
    } catch (error) {
      if (isEngineError(error) && error.retryable) return UNAVAILABLE;
      throw error;
    }
  }

  #keyOf(chosen: RateLimitKeyOptions['key'] | null, findAddress: () => string | undefined): RateLimitKeyOptions['key'] {
    // A chosen key stays as it is, so that `limit.reset({ key })` finds it. The exception keeps a client that chooses
    // its own user name from using up the allowance of an address.
    if (chosen !== undefined && chosen !== null && chosen !== '')
      return typeof chosen === 'string' && chosen.startsWith('ip:') ? `ip:key:${chosen}` : chosen;
    const address = findAddress();
    if (address === undefined) this.#warn(NO_ADDRESS);
    return `ip:${keyOfAddress(address ?? 'unknown')}`;
  }

  readonly #warn = (message: string): void => this.#limit.warnOnce(message);
}

function serveExpress(gate: RequestGate, request: NodeRequest, response: ServerResponse, next: Next): void {
  const respond = ({ headers, rejection }: Admission): boolean => {
    // Other middleware, such as a timeout, may have responded in the meantime.
    if (response.headersSent) return false;
    for (const [name, value] of headers) response.setHeader(name, appended(response.getHeader(name), value));
    if (rejection === undefined) return true;
    response.statusCode = rejection.status;
    response.setHeader('Content-Type', PROBLEM_TYPE);
    response.end(rejection.body);
    return false;
  };
  continueIf(gate.admit(request, addressOfNodeRequest).then(respond), next);
}

function serveFastify(gate: RequestGate, request: NodeRequest, reply: FastifyReply, done: Next): void {
  const respond = ({ headers, rejection }: Admission): boolean => {
    for (const [name, value] of headers) reply.header(name, appended(reply.getHeader(name), value));
    if (rejection !== undefined) reply.code(rejection.status).header('Content-Type', PROBLEM_TYPE).send(rejection.body);
    return rejection === undefined;
  };
  continueIf(gate.admit(request, addressOfNodeRequest).then(respond), done);
}

async function serveHono(gate: RequestGate, context: HonoContext, next: () => Promise<void>): Promise<unknown> {
  const { headers, rejection } = await gate.admit(context, addressOfHonoRequest);
  if (rejection === undefined) {
    // Headers that are set earlier are lost if the handler returns a `Response` of its own.
    await next();
    // A WebSocket upgrade cannot be copied to add headers.
    if (context.finalized && context.res.status === 101) return undefined;
  }
  for (const [name, value] of headers) context.header(name, value, { append: true });
  if (rejection === undefined) return undefined;
  context.header('Content-Type', PROBLEM_TYPE);
  return context.body(rejection.body, rejection.status);
}

function continueIf(isAdmitted: Promise<boolean>, next: Next): void {
  // To both frameworks, a falsy error means success.
  const fail = (error: unknown): void => next(error || invalid('the key or amount function of limitRequests() failed'));
  isAdmitted.then((admitted) => admitted && next(), fail);
}

const appended = (existing: unknown, value: string): string =>
  existing === undefined ? value : `${existing}, ${value}`;
