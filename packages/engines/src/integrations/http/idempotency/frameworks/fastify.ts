/** The middleware as a set of Fastify hooks. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Readable } from 'node:stream';
import { fieldOf } from '@quorate/patterns/base';
import type { Coordinator } from '../../../../coordinator.ts';
import { invalid } from '../../../../runtime/errors/engine-error.ts';
import { stateOf } from '../../../../runtime/process/shared-state.ts';
import { admit, appliesTo, type IncomingRequest, warnOnce } from '../admission.ts';
import type { RequestClaim } from '../completion.ts';
import { exchangeOf } from '../exchange.ts';
import type { IdempotencyOptions } from '../options.ts';
import { INTERRUPTED } from '../problems.ts';
import { withFiles } from '../request-body/parsed.ts';
import { Upload, withoutBoundary } from '../request-body/uploads.ts';
import { headerListOf } from '../response/http-response.ts';
import { isDisconnected, send } from '../response/node-response.ts';
import { WebRecorder } from '../response/web-recorder.ts';
import { type Capture, capture, dropIfTooLate } from './node-http.ts';

interface Request {
  readonly raw: IncomingMessage;
  readonly method: string;
  readonly url: string;
  readonly headers: Readonly<Record<string, unknown>>;
  readonly body?: unknown;
  readonly file?: unknown;
  readonly files?: unknown;
  /** Set by `@fastify/postgres` in a route with the `transact` option. */
  readonly pg?: unknown;
  readonly is404?: boolean;
  /** `use` is added by `@fastify/express` and `@fastify/middie`. */
  readonly server?: { readonly use?: unknown };
}

interface Reply {
  readonly raw: ServerResponse;
  getHeaders(): Readonly<Record<string, unknown>>;
  header(name: string, value: string): unknown;
  hijack(): unknown;
}

type Done = (error?: unknown, payload?: unknown) => void;

export interface FastifyLike {
  addHook(name: 'onError', hook: (request: Request, reply: Reply, error: unknown) => Promise<void>): unknown;
  addHook(
    name: 'preValidation' | 'preHandler' | 'onResponse',
    hook: (request: Request, reply: Reply) => Promise<unknown>,
  ): unknown;
  addHook(name: 'onSend', hook: (request: Request, reply: Reply, payload: unknown, done: Done) => void): unknown;
}

/** What the hooks of one registration pass to each other about a request. */
interface HookState {
  /** The headers before validation. A schema may remove those that it does not name, and change the type of others. */
  headers?: Request['headers'];
  /** The body before other `preHandler` hooks, which may change it. */
  body?: Pick<IncomingRequest, 'body'>;
  claim?: RequestClaim;
  capture?: Capture;
}

const LEAKED_CONNECTION =
  'onSend hooks do not run for a replayed response, so each replay leaks the connection of pg: { transact }: call app.pg.transact() in the handler instead';
const BYPASSED =
  'a request with an Idempotency-Key was answered before it reached a Fastify route, so its retries run again: add idempotency() to the Express router that handles it';

/** Covers all routes of `app`. Keys are claimed in `preHandler`, when the body has been parsed and validated. */
export function addFastifyHooks<Tx>(shared: Coordinator<Tx>, options: IdempotencyOptions, app: FastifyLike): void {
  const hookState = (request: Request): HookState => stateOf(request, options, () => ({}));
  const headerOf = (request: Request, name: string): string | undefined => {
    const value = request.headers[name];
    if (typeof value === 'string' || !routeOf(request)?.schema?.headers) return value?.toString();
    return (hookState(request).headers?.[name] ?? value)?.toString();
  };

  const admitRequest = async (request: Request, reply: Reply): Promise<unknown> => {
    const key = headerOf(request, 'idempotency-key');
    if (key !== undefined && request.pg) warnOnce(shared, LEAKED_CONNECTION);
    const body =
      key === undefined
        ? { body: undefined }
        : (hookState(request).body ?? (await bodyOf(request, headerOf(request, 'content-type'))));
    const incoming = {
      method: request.method,
      url: request.url,
      key,
      contentType: headerOf(request, 'content-type'),
      acceptEncoding: headerOf(request, 'accept-encoding'),
      credentials: [request.headers['authorization'], request.headers['cookie']] as const,
      ...body,
      preset: headerListOf(reply.getHeaders()),
      exchange: reply.raw,
      request,
    };
    const admission = await admit(shared, incoming, options);
    if (admission === undefined) return undefined;
    if (await dropIfTooLate(request.raw, reply.raw, admission)) {
      if (!reply.raw.writableEnded) reply.hijack();
      return reply;
    }
    if ('claim' in admission) {
      // The raw response has the output of all hooks, and also that of handlers which write to it themselves.
      const { claim } = admission;
      Object.assign(hookState(request), { claim, capture: capture(request.raw, reply.raw, claim, request) });
      return undefined;
    }
    // Bypass the `onSend` hooks. They have already transformed this response, and a session hook would save stale data.
    send(reply.raw, admission.response);
    reply.hijack();
    return reply;
  };

  // Only a hook with a callback can run the handler inside the transaction's async context.
  const enterTransaction = (request: Request, _reply: Reply, done: Done): void => {
    const { claim } = hookState(request);
    if (claim === undefined) done();
    else claim.run(done);
  };

  app.addHook('preValidation', async (request) => {
    const hasKey = request.headers['idempotency-key'] !== undefined;
    if (hasKey && routeOf(request)?.schema?.headers) hookState(request).headers = { ...request.headers };
  });

  app.addHook('preHandler', async (request) => {
    // An unknown route has no authentication, and its 404 must not outlive the deployment that adds the route.
    if (request.is404 === true || !appliesTo(request.method)) return;
    const hooks = preHandlersOf(request);
    // Run after all other hooks of the route, one of which may authenticate the sender.
    if (!hooks.includes(admitRequest)) hooks.push(admitRequest, ...(options.transaction ? [enterTransaction] : []));
    if (headerOf(request, 'idempotency-key') === undefined) return;
    const { body } = await bodyOf(request, headerOf(request, 'content-type'));
    if (body !== undefined) hookState(request).body = { body };
  });

  // Fastify cancels a web stream when its client leaves, and then ends the response as if it were complete.
  app.addHook('onSend', (request, reply, payload, done) => {
    const captured = isWebStream(payload) ? hookState(request).capture : undefined;
    const mayBeComplete = (): boolean => isResponse(payload) || 'content-length' in reply.getHeaders();
    if (captured === undefined || !isDisconnected(reply.raw) || !mayBeComplete()) {
      captured?.dependsOnClient();
      return done(null);
    }
    readIfComplete(payload, reply, options.keepsAll === true).then((body) => {
      if (body === undefined) captured.dependsOnClient();
      done(null, body ?? '');
    }, done);
  });

  app.addHook('onError', async (request, reply, error) => {
    exchangeOf(reply.raw).noteError(error);
    // Fastify has stopped a stream because the client has left, and is about to send an error in its place.
    if (fieldOf(error, 'code') === 'ERR_STREAM_PREMATURE_CLOSE' && isDisconnected(reply.raw))
      hookState(request).capture?.dependsOnClient();
  });

  app.addHook('onResponse', async ({ method, headers, server }, { raw }) => {
    const wasProcessed = appliesTo(method) && headers['idempotency-key'] !== undefined && raw.statusCode < 400;
    if (wasProcessed && server?.use !== undefined && !exchangeOf(raw).hasSeenKey) warnOnce(shared, BYPASSED);
  });
}

/**
 * Returns the list of hooks that Fastify is iterating over. The public API would depend on the order of registration:
 * `onRoute` reports only later routes, and later plugins add their hooks after ours.
 */
function preHandlersOf(request: Request): unknown[] {
  const route = routeOf(request);
  if (Array.isArray(route?.preHandler)) return route.preHandler;
  throw invalid('idempotency(shared) does not support this version of Fastify: use version 4 or 5');
}

interface Route {
  readonly preHandler?: unknown;
  readonly schema?: { readonly headers?: unknown };
}

function routeOf(request: Request): Route | undefined {
  const symbol = Object.getOwnPropertySymbols(request).find(({ description }) => description === 'fastify.context');
  return symbol && Reflect.get(request, symbol);
}

/** A parser may pass the body on as a stream, or leave it entirely to the handler. */
async function bodyOf(request: Request, type: string | undefined): Promise<Pick<IncomingRequest, 'body' | 'upload'>> {
  const { body, raw, file, files } = request;
  const stream = (body === undefined ? raw : body) as Readable | null;
  if (typeof stream?.pipe !== 'function') return { body: await withFiles(withoutBoundary(body, type), file ?? files) };
  if (stream.readableDidRead) return { body: undefined };
  return { body: undefined, upload: new Upload(stream, type) };
}

/** For a client that has left: returns the body if it is available immediately, and copies its head to `reply`. */
async function readIfComplete(payload: unknown, reply: Reply, keepsAll: boolean): Promise<Buffer | undefined> {
  const headers = { 'content-length': String(reply.getHeaders()['content-length']) };
  const response = isResponse(payload) ? payload : new Response(payload as ReadableStream, { headers });
  const client = { left: AbortSignal.abort(), isWatched: true };
  const recorded = await new WebRecorder(response, client, 1, keepsAll).recorded;
  if (recorded === INTERRUPTED) return undefined;
  if (response === payload) reply.raw.statusCode = recorded.status;
  for (const [name, value] of recorded.headers) reply.header(name, value);
  return Buffer.from(recorded.body);
}

/** The same test as Fastify's, which also accepts the `Response` classes of other packages. */
const isResponse = (payload: unknown): payload is Response =>
  Object.prototype.toString.call(payload) === '[object Response]';

/** Whether the payload is a web stream, or a `Response` with one. */
function isWebStream(payload: unknown): boolean {
  const { body = payload } = (payload ?? {}) as { readonly body?: unknown };
  return typeof (body as Partial<ReadableStream> | null | undefined)?.getReader === 'function';
}
