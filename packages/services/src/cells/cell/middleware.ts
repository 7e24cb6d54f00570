/** Connects admission to node:http, Express, Fastify and Hono, none of which is imported. */
import type { EventEmitter } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { invalid } from '@quorate/engines/internal';
import { type CellRefusal, formatRefusal, type Problem, REFUSAL_HEADER } from '../protocol.ts';
import { respond } from '../respond.ts';
import type { RequestView } from '../tenant.ts';
import { type AdmittedRequest, admittedRequest, type Gatekeeper } from './gatekeeper.ts';

/**
 * Middleware for `app.use()` in Express and Hono, and a plugin for `app.register()` in Fastify. With `node:http`, call
 * it as `middleware(request, response, handler)`.
 */
// biome-ignore lint/suspicious/noExplicitAny: none of the three frameworks is imported
export type CellMiddleware = (...parameters: any[]) => any;

/** Resolves with the tenant of an admitted request, or with the response to a refused one. Never rejects. */
export type Admit = (view: RequestView<unknown>) => Promise<string | Problem>;

interface FastifyReply {
  readonly raw: ServerResponse;
  code(status: number): FastifyReply;
  headers(headers: object): FastifyReply;
  send(body: string): unknown;
}

interface HonoContext {
  /** Has these members on Node.js. */
  readonly env?: { readonly incoming?: IncomingMessage; readonly outgoing?: ServerResponse };
  readonly req: { readonly url: string; header(name: string): string | undefined };
  header(name: string, value: string): void;
  body(body: string, status: number, headers: object): unknown;
}

export function viewOfNodeRequest<Request>(request: Request, raw: IncomingMessage): RequestView<Request> {
  // Express removes the mount path from `url`.
  const target = (raw as { originalUrl?: string }).originalUrl ?? raw.url ?? '';
  return { request, target, header: (name) => raw.headers[name]?.toString() };
}

/**
 * Marks the response itself, so that the router sees a guard's refusal whatever the application's error handler sends.
 */
function markOn(response: ServerResponse): (refusal: CellRefusal) => void {
  return (refusal) => {
    if (!response.headersSent) response.setHeader(REFUSAL_HEADER, formatRefusal(refusal));
  };
}

/** @param admissions Receives each admitted request, under the objects by which its framework knows it. */
export function cellMiddleware<Tx>(
  gatekeeper: Gatekeeper<Tx>,
  admit: Admit,
  admissions: WeakMap<object, AdmittedRequest>,
): CellMiddleware {
  const begin = (tenant: string, mark: AdmittedRequest['mark'], ...names: readonly object[]): AdmittedRequest => {
    const admitted = admittedRequest(tenant, mark);
    for (const name of names) admissions.set(name, admitted);
    return admitted;
  };
  /** Events are emitted in the async context of the socket, which the requests of many tenants share. */
  const serveWithListeners = <T>(
    admitted: AdmittedRequest,
    request: IncomingMessage,
    response: ServerResponse,
    next: () => T,
  ): T => {
    for (const emitter of [request, response] as EventEmitter[]) {
      const { emit } = emitter;
      emitter.emit = (event, ...args) => {
        try {
          return gatekeeper.serve(admitted, () => emit.call(emitter, event, ...args));
        } finally {
          if (emitter === response && event === 'close') admitted.hasEnded = true;
        }
      };
    }
    try {
      return gatekeeper.serve(admitted, next);
    } finally {
      // The client may have disconnected during admission.
      if (response.closed) admitted.hasEnded = true;
    }
  };
  const serveNode = async (request: IncomingMessage, response: ServerResponse, next: () => void): Promise<void> => {
    const tenant = await admit(viewOfNodeRequest(request, request));
    if (typeof tenant !== 'string') return respond(response, tenant);
    serveWithListeners(begin(tenant, markOn(response), request), request, response, next);
  };
  const serveFastify = async (
    request: { raw: IncomingMessage },
    reply: FastifyReply,
    done: () => void,
  ): Promise<void> => {
    const admitted = await admit(viewOfNodeRequest(request, request.raw));
    if (typeof admitted === 'string')
      serveWithListeners(begin(admitted, markOn(reply.raw), request, request.raw), request.raw, reply.raw, done);
    else reply.code(admitted.status).headers(admitted.headers).send(admitted.body);
  };
  const serveHono = async (context: HonoContext, next: () => Promise<void>): Promise<unknown> => {
    const { pathname, host } = new URL(context.req.url);
    const header = (name: string): string | undefined => (name === 'host' ? host : context.req.header(name));
    const admitted = await admit({ request: context, target: pathname, header });
    if (typeof admitted !== 'string') return context.body(admitted.body, admitted.status, admitted.headers);
    let refusal: CellRefusal | undefined;
    const mark = (latest: CellRefusal): void => {
      refusal = latest;
    };
    const request = begin(admitted, mark, context, context.req);
    const { incoming, outgoing } = context.env ?? {};
    if (typeof incoming?.emit === 'function' && typeof outgoing?.emit === 'function')
      await serveWithListeners(request, incoming, outgoing, next);
    else
      await gatekeeper.serve(request, next).finally(() => {
        request.hasEnded = true;
      });
    return refusal && context.header(REFUSAL_HEADER, formatRefusal(refusal));
  };
  const middleware: CellMiddleware = (first, second, third) => {
    if (typeof first?.addHook === 'function') {
      first.addHook('onRequest', middleware);
      return third?.();
    }
    if (typeof third === 'function')
      return void (typeof second?.hijack === 'function' ? serveFastify : serveNode)(first, second, third);
    if (typeof second === 'function' && typeof first?.req?.header === 'function') return serveHono(first, second);
    throw invalid('the middleware of a cell must be passed to use() of Express or Hono, or to register() of Fastify');
  };
  // Otherwise Fastify applies the hook only to routes that the plugin itself registers.
  return Object.assign(middleware, { [Symbol.for('skip-override')]: true });
}
