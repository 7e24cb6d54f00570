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
 * Mount it once per route. A second one with the same coordinator and `sender` only enforces its `required` option.
 * With two coordinators for one backend, every request gets 409.
 *
 * Parsed bodies are compared as JSON, where the order of keys matters. Uploaded files on disk are compared only by name
 * and size, and streams as far as the first handler read them. Promises, web streams and object streams are not
 * compared.
 *
 * Headers that earlier middleware has set, such as those of CORS, are computed again for a replay. Other headers are
 * stored, but trailers are not. Percent-encode header values that are not ASCII. A compressed response is decoded for a
 * client that does not accept its encoding.
 *
 * Send a correct `Content-Length` if a response must be replayable after the client has disconnected. A handler that
 * stops early must destroy the response or fail its stream. Set `server.timeout`, or a stalled client keeps its key in
 * progress. For a timeout that leaves the handler running, send 504.
 *
 * If the backend is unreachable before the handler starts, the middleware raises an error whose `status`, 503, your
 * error handler must keep. If that happens afterwards, the response is sent, and retries get 500 until it is stored,
 * which Quorate attempts for ten minutes.
 *
 * In Express:
 *
 * - Mount middleware that sets headers inside `res.end`, such as express-interceptor, after this one.
 * - A replay repeats a new session cookie only if `express-session` is mounted after this one.
 * - On Express 5, a request whose body has not been read gets 415.
 *
 * In Fastify:
 *
 * - The plugin covers every route of the instance, regardless of `prefix`, and runs after the `preHandler` hooks. An
 *   Express router inside Fastify needs its own.
 * - Call `app.pg.transact()` in the handler instead of using the route option `pg: { transact: true }`.
 * - End handlers with `reply.send()` or a return value. Over HTTP/2 with `handlerTimeout` or `request.signal`, use
 *   `reply.send()`.
 * - With `@fastify/compress` or `reply.trailer()`, the response is not stored if the client disconnects.
 *
 * In Hono:
 *
 * - Read the body from `c.req`, not `c.env.incoming`. A response written to `c.env.outgoing` is not stored.
 * - Responses are buffered until they are complete, except with `streamSSE` and `streamText`. Streams have no
 *   backpressure, so give each write its own buffer, and yield to the event loop in long exports.
 * - `stream` and `streamText` end normally after an error, so a partial response can be stored. Stop on
 *   `c.req.raw.signal`. A stream learns of a disconnect only after six times `ttlMs`.
 * - A request that a route forwards to `app.fetch` with the same key gets 422.
 * - On Bun, set `content-type` yourself, because Bun's default is not stored.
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
