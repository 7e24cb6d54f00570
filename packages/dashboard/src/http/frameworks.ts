/** Connects the router to each framework, which is recognised by the arguments that it passes. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { EngineError } from '@quorate/engines';
import { BODY_MAX_BYTES, parsedBody, readBody } from './body.ts';
import { jsonReply, type Reply } from './replies.ts';
import type { HttpRequest, Router } from './router.ts';

/** A request of `node:http`, Express or Fastify. That of Fastify is not a stream. */
type NodeRequest = Pick<IncomingMessage, 'method' | 'url' | 'headers'> &
  Partial<Pick<IncomingMessage, 'readable' | 'iterator'>> & { readonly body?: unknown };

/** The context of Hono, which keeps a body that middleware has read. */
interface HonoContext {
  readonly req?: { text(): Promise<string> };
}

interface FastifyReply {
  code(status: number): FastifyReply;
  headers(headers: Reply['headers']): FastifyReply;
  send(body: string): unknown;
}

interface Fastify {
  route(route: {
    method: string[];
    url: string;
    bodyLimit: number;
    handler(request: NodeRequest, reply: FastifyReply): unknown;
  }): void;
}

// biome-ignore lint/suspicious/noExplicitAny: none of the frameworks is imported
export function handlerOf(router: Router): (...parameters: any[]) => unknown {
  return (first, second, third) => {
    if (typeof first?.addHook === 'function') return registerInFastify(router, first, third);
    if (typeof second?.writeHead === 'function') return serveNode(router, first, second, third);
    if (typeof first?.req?.raw?.headers?.get === 'function') return serveFetch(router, first.req.raw, first);
    if (typeof first?.headers?.get === 'function') return serveFetch(router, first, first);
    throw new EngineError(
      'invalid-argument',
      'pass dashboard() to use() of Express or Hono, to register() of Fastify, or to http.createServer()',
    );
  };
}

const fromNode = (request: NodeRequest): HttpRequest => ({
  method: request.method ?? 'GET',
  url: request.url ?? '/',
  header: (name) =>
    (request.headers[name] ?? (name === 'host' ? request.headers[':authority'] : undefined))?.toString(),
  // Destroying the request would close the connection before the refusal of a large body is sent.
  body: async () =>
    request.readable === true ? readBody(request.iterator!({ destroyOnReturn: false })) : parsedBody(request.body),
  native: request,
});

export function send(response: ServerResponse, { status, headers, body }: Reply): void {
  // Other middleware, such as a timeout, may have responded in the meantime.
  if (response.headersSent) return;
  response.writeHead(status, { ...headers, 'content-length': Buffer.byteLength(body) }).end(body);
}

function serveNode(
  router: Router,
  request: NodeRequest,
  response: ServerResponse,
  next?: (error: Error) => void,
): void {
  const fail = (cause: unknown): void => {
    // To Express, a falsy error or 'route' means that the request may continue.
    const error = cause instanceof Error ? cause : new Error("the dashboard's authorize function failed", { cause });
    if (next !== undefined) return next(error);
    process.emitWarning(error);
    send(response, jsonReply(500, { message: 'The authorisation check failed.' }));
  };
  router.respond(fromNode(request)).then((reply) => send(response, reply), fail);
}

function registerInFastify(router: Router, fastify: Fastify, done: () => void): void {
  fastify.route({
    method: ['GET', 'POST'],
    url: '/',
    bodyLimit: BODY_MAX_BYTES,
    async handler(request, reply) {
      const { status, headers, body } = await router.respond(fromNode(request));
      return reply.code(status).headers(headers).send(body);
    },
  });
  done();
}

async function serveFetch(router: Router, request: Request, native: unknown): Promise<Response> {
  const { method, url } = request;
  const header = (name: string): string | undefined =>
    request.headers.get(name) ?? (name === 'host' ? new URL(url).host : undefined);
  const read = async (): Promise<string> =>
    request.bodyUsed
      ? parsedBody(await (native as HonoContext).req?.text())
      : readBody(request.body as AsyncIterable<Uint8Array> | null);
  const { status, headers, body } = await router.respond({ method, url, header, body: read, native });
  return new Response(method === 'HEAD' ? null : body, { status, headers });
}
