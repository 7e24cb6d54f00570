import type { ServerResponse } from 'node:http';
import type { Coordinator } from '../../../coordinator.ts';
import { invalid, shown } from '../../../runtime/errors/engine-error.ts';
import { checkKnown, copyOf } from '../../../runtime/validation/arguments.ts';
import { type ExpressRequest, handleExpress, type Next } from './frameworks/express.ts';
import { addFastifyHooks, type FastifyLike } from './frameworks/fastify.ts';
import { type HonoContext, handleHono } from './frameworks/hono.ts';
import { checkIdempotencyOptions, type IdempotencyOptions, OPTION_NAMES } from './options.ts';

/** Middleware for `app.use()` in Express and Hono, and a plugin for `app.register()` in Fastify. */
// biome-ignore lint/suspicious/noExplicitAny: the types of three frameworks, of which none is imported
export type IdempotencyMiddleware = (...parameters: any[]) => any;

const UNKNOWN_FRAMEWORK = 'idempotency() must be passed to use() of Express or Hono, or to register() of Fastify';

/**
 * Creates middleware that makes POST and PATCH requests with an `Idempotency-Key` header safe to retry. A retry
 * receives the stored response, on any instance, and the handler does not run again.
 *
 * It responds with 409 while the first request is in progress. It responds with 422 if the key was used for a different
 * request.
 *
 * Responses are stored for seven days, except those with which the handler invites a retry: 408, 425, 429, 503, and
 * errors with `Retry-After`.
 *
 * @example
 * app.use(express.json());
 * app.use(idempotency(shared, { sender: (request: Request) => request.user.id }));
 */
// biome-ignore lint/suspicious/noExplicitAny: the request of a framework that is not imported here
export function idempotency<Tx, R = any>(
  shared: Coordinator<Tx>,
  options: IdempotencyOptions<R>,
): IdempotencyMiddleware {
  checkKnown('idempotency', options, OPTION_NAMES);
  if (typeof (shared as Partial<Coordinator<Tx>> | undefined)?.clearOnce !== 'function')
    throw invalid(
      `idempotency() needs a coordinator from postgres(), redis() or another backend, not ${shown(shared)}`,
    );
  checkIdempotencyOptions(shared, options ?? {});
  const handle = async (first: unknown, second: unknown, third: unknown): Promise<unknown> => {
    if (typeof (first as Partial<FastifyLike> | undefined)?.addHook === 'function')
      return addFastifyHooks(shared, withRegisterOptions(shared, options, second), first as FastifyLike);
    // A Fastify hook receives a reply instead of the Node.js response.
    if (typeof (second as { hijack?: unknown } | undefined)?.hijack === 'function')
      throw invalid(
        'idempotency() is a Fastify plugin, not a hook: call await app.register(idempotency(shared, options)) in the scope of the routes',
      );
    if (typeof third === 'function')
      return handleExpress(shared, options, first as ExpressRequest, second as ServerResponse, third as Next);
    // Koa also passes two arguments.
    if (typeof second === 'function' && typeof Object(first).req?.header === 'function')
      return handleHono(shared, options, first as HonoContext, second as () => Promise<void>);
    throw invalid(UNKNOWN_FRAMEWORK);
  };
  // Adapters wait for `next` only if the function has three parameters, and Fastify rejects an async one that has.
  const middleware: IdempotencyMiddleware = (first, second, third) => {
    // Throw synchronously, because Elysia would only log a rejection and serve requests unprotected.
    if (second === undefined && typeof Object(first).addHook !== 'function') throw invalid(UNKNOWN_FRAMEWORK);
    const isFastify = typeof Object(first).addHook === 'function' || typeof Object(second).hijack === 'function';
    if (isFastify || typeof third !== 'function') return handle(first, second, third);
    // h3 ignores `next(error)` and runs the route if it gets a promise.
    if (!isRestifyRequest(Object(first))) return void handle(first, second, third).catch(third);
    // restify continues when a promise resolves, even after a response. It counts a request as open until `next`.
    let hasContinued = false;
    const next: Next = (error) => {
      hasContinued = true;
      third(error);
    };
    return void handle(first, second, next).then(() => hasContinued || third(false), third);
  };
  // Without this, Fastify applies a plugin only to the routes that are registered inside it.
  return Object.assign(middleware, { [Symbol.for('skip-override')]: true });
}

/** Loading restify adds its methods to the requests of every server, and Express treats `next(false)` as `next()`. */
const isRestifyRequest = (request: object): boolean => 'getRoute' in request && Object.hasOwn(request, '_timeStart');

/** Adds the options of `register(plugin, options)`. Unknown ones are ignored: loaders pass the same to all plugins. */
function withRegisterOptions<Tx>(
  shared: Coordinator<Tx>,
  options: IdempotencyOptions,
  registered: unknown,
): IdempotencyOptions {
  const all = { ...copyOf<IdempotencyOptions>(Object(registered), OPTION_NAMES), ...copyOf(options, OPTION_NAMES) };
  checkIdempotencyOptions(shared, all);
  return all;
}
