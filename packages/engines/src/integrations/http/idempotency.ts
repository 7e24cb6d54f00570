import type { ServerResponse } from 'node:http';
import type { Coordinator } from '../../coordinator.ts';
import { checkKeep } from '../../features/once/claims.ts';
import { invalid, shown } from '../../runtime/errors/engine-error.ts';
import { checkKnown, copyOf, type Names } from '../../runtime/validation/arguments.ts';
import { answerExpress, type ExpressRequest, type Next } from './express.ts';
import { type FastifyLike, hookInto } from './fastify.ts';
import { answerHono, type HonoContext } from './hono.ts';
import { checkIdempotency, type IdempotencyOptions } from './requests.ts';

const OPTIONS: Names<IdempotencyOptions> = {
  required: true,
  sender: true,
  ttlMs: true,
  keepMs: true,
  answerMaxBytes: true,
  keepsAll: true,
};

/** Middleware for `app.use()` in Express and Hono, and a plugin for `app.register()` in Fastify. */
// biome-ignore lint/suspicious/noExplicitAny: the types of three frameworks, of which none is imported
export type IdempotencyMiddleware = (...parameters: any[]) => any;

const ELSEWHERE = 'idempotency(shared) must be passed to use() of Express or Hono, or to register() of Fastify';

/**
 * Creates middleware that makes POST and PATCH requests with an `Idempotency-Key` header safe to retry. A retry
 * receives the stored response, on any instance, and the handler does not run again.
 *
 * It responds with 409 while the first request is in progress. It responds with 422 if the key was used for a different
 * request or, without `sender`, with different credentials.
 *
 * All responses are stored except those that invite a retry: 408, 425, 429, 503, and errors with `Retry-After`.
 *
 * @example
 * app.use(express.json());
 * app.use(idempotency(shared, { sender: (request) => request.user.id }));
 */
export function idempotency<Tx>(shared: Coordinator<Tx>, options: IdempotencyOptions = {}): IdempotencyMiddleware {
  checkKnown('idempotency', options, OPTIONS);
  checkIdempotency(options);
  if (typeof (shared as Partial<Coordinator<Tx>> | undefined)?.claim !== 'function')
    throw invalid(
      `idempotency() needs a coordinator from postgres(), redis() or another backend, not ${shown(shared)}`,
    );
  checkKeep(shared.backend, options.keepMs);
  const answer = async (first: unknown, second: unknown, third: unknown): Promise<unknown> => {
    if (typeof (first as Partial<FastifyLike> | undefined)?.addHook === 'function')
      return hookInto(shared, withRegistered(shared, options, second), first as FastifyLike);
    // A hook of Fastify gets a reply, which is no response: it could not keep the answer.
    if (typeof (second as { hijack?: unknown } | undefined)?.hijack === 'function')
      throw invalid(
        'idempotency(shared) is a Fastify plugin, not a hook: call await app.register(idempotency(shared)) in the scope of the routes',
      );
    if (typeof third === 'function')
      return answerExpress(shared, options, first as ExpressRequest, second as ServerResponse, third as Next);
    // Koa's have two parameters, too.
    if (typeof second === 'function' && typeof Object(first).req?.header === 'function')
      return answerHono(shared, options, first as HonoContext, second as () => Promise<void>);
    throw invalid(ELSEWHERE);
  };
  // Adapters wait for `next` only when there are three parameters, which Fastify refuses of an async function.
  const middleware: IdempotencyMiddleware = (first, second, third) => {
    // Elysia would only print a rejection, and serve without it.
    if (second === undefined && typeof Object(first).addHook !== 'function') throw invalid(ELSEWHERE);
    if (!isOfRestify(Object(first))) return answer(first, second, third);
    // restify goes on when a promise resolves, whatever was answered; and counts a request as open until `next`.
    let goesOn = false;
    const next: Next = (error) => {
      goesOn = true;
      third(error);
    };
    return void answer(first, second, next).then(() => goesOn || third(false), third);
  };
  // Otherwise Fastify applies it to nothing but what is registered within.
  return Object.assign(middleware, { [Symbol.for('skip-override')]: true });
}

/** Once loaded, it gives its methods to the requests of all servers; and to Express `next(false)` means to go on. */
const isOfRestify = (request: object): boolean => 'getRoute' in request && Object.hasOwn(request, '_timeStart');

/** Those of `register(plugin, options)` count too. Others than ours may be among them: a loader gives the same to all plugins. */
function withRegistered<Tx>(
  shared: Coordinator<Tx>,
  options: IdempotencyOptions,
  registered: unknown,
): IdempotencyOptions {
  const all: IdempotencyOptions = {
    ...copyOf<IdempotencyOptions>(Object(registered), OPTIONS),
    ...copyOf(options, OPTIONS),
  };
  checkIdempotency(all);
  checkKeep(shared.backend, all.keepMs);
  return all;
}
