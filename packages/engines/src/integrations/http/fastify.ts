import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Readable } from 'node:stream';
import type { Coordinator } from '../../coordinator.ts';
import { invalid } from '../../runtime/errors/engine-error.ts';
import { FollowedResponse } from './followed-response.ts';
import { withFiles } from './parsed.ts';
import { BROKEN_OFF, headersOf, type IdempotencyOptions, isConcerned, judge, wasJudged } from './requests.ts';
import { follow, hasLeft, isTooLate, send, timedOut } from './responses.ts';
import { Upload, withoutBoundary } from './uploads.ts';
import { warnOnce } from './warn-once.ts';

interface Request {
  readonly raw: IncomingMessage;
  readonly method: string;
  readonly url: string;
  readonly headers: Readonly<Record<string, unknown>>;
  readonly body?: unknown;
  readonly file?: unknown;
  readonly files?: unknown;
  /** Of `@fastify/postgres`, in a route that says `transact`. */
  readonly pg?: unknown;
  readonly is404?: boolean;
  /** `use`: of `@fastify/express` and `@fastify/middie`. */
  readonly server?: { readonly use?: unknown };
}
interface Reply {
  readonly raw: ServerResponse;
  getHeaders(): Readonly<Record<string, unknown>>;
  header(name: string, value: string): unknown;
  hijack(): unknown;
}
export interface FastifyLike {
  addHook(name: 'onError', hook: (request: Request, reply: Reply, error: unknown) => Promise<void>): unknown;
  addHook(
    name: 'preValidation' | 'preHandler' | 'onResponse',
    hook: (request: Request, reply: Reply) => Promise<unknown>,
  ): unknown;
  addHook(
    name: 'onSend',
    hook: (request: Request, reply: Reply, payload: unknown, done: (error: unknown, payload?: unknown) => void) => void,
  ): unknown;
}

const LEFT_OPEN =
  'onSend hooks do not run for a replayed response, so each replay leaks the connection of pg: { transact }: call app.pg.transact() in the handler instead';
const PASSED_BY =
  'a request with an Idempotency-Key was answered before it reached a Fastify route, so its retries run again: add idempotency() to the Express router that handles it';

/** A schema for headers may remove those that it does not name, and change the types of others. */
const unvalidated = new WeakMap<Request, Request['headers']>();

function headerOf(request: Request, name: string): string | undefined {
  const value = request.headers[name];
  return (typeof value === 'string' ? value : (unvalidated.get(request)?.[name] ?? value))?.toString();
}

/** For all routes of the instance: the body is there from `preHandler` on, and what is not valid has been refused. */
export function hookInto<Tx>(shared: Coordinator<Tx>, options: IdempotencyOptions, instance: FastifyLike): void {
  const followed = new WeakMap<Reply, () => void>();
  /** Before `preHandler`s, which may change them. */
  const bodies = new WeakMap<Request, { readonly body: unknown }>();
  // Fastify cancels such a stream when its client leaves, and then ends the response as if that had been all.
  instance.addHook('onSend', (_request, reply, payload, done) => {
    const mayBeCancelled = isWebStream(payload) ? followed.get(reply) : undefined;
    const mayBeWhole = (): boolean => isResponse(payload) || 'content-length' in reply.getHeaders();
    if (mayBeCancelled === undefined || !hasLeft(reply.raw) || !mayBeWhole()) {
      mayBeCancelled?.();
      return done(null);
    }
    const goOn = (whole: Buffer | undefined): void => {
      if (whole === undefined) mayBeCancelled();
      done(null, whole ?? '');
    };
    unwrapped(payload, reply, options.keepsAll === true).then(goOn, done);
  });
  instance.addHook('onError', async (request, reply, error) => {
    const { code } = Object(error) as { code?: unknown };
    if (code === 'FST_ERR_HANDLER_TIMEOUT') timedOut.add(request.raw);
    // Fastify has cut a stream off for a client that has left, and would answer in its place.
    if (code === 'ERR_STREAM_PREMATURE_CLOSE' && hasLeft(reply.raw)) followed.get(reply)?.();
  });
  instance.addHook('onResponse', async ({ method, headers, server }, { raw }) => {
    const isDone = isConcerned(method) && headers['idempotency-key'] !== undefined && raw.statusCode < 400;
    if (isDone && server?.use !== undefined && !wasJudged(raw)) warnOnce(followed, PASSED_BY);
  });
  instance.addHook('preValidation', async (request) => {
    const hasKey = request.headers['idempotency-key'] !== undefined;
    if (hasKey && routeOf(request)?.schema?.headers) unvalidated.set(request, { ...request.headers });
  });
  const hook = async (request: Request, reply: Reply): Promise<unknown> => {
    const { method, url } = request;
    const key = headerOf(request, 'idempotency-key');
    const accepted = headerOf(request, 'accept-encoding');
    if (key !== undefined && request.pg) warnOnce(instance, LEFT_OPEN);
    const preset = headersOf(reply.getHeaders());
    const asked = {
      method,
      url,
      key,
      accepted,
      credentials: [request.headers['authorization'], request.headers['cookie']] as const,
      ...(key === undefined ? { body: undefined } : (bodies.get(request) ?? (await bodyOf(request)))),
      preset,
      exchange: reply.raw,
      request,
    };
    const verdict = await judge(shared, asked, options);
    if (verdict === undefined) return undefined;
    if (await isTooLate(request.raw, reply.raw, verdict)) {
      if (!reply.raw.writableEnded) reply.hijack();
      return reply;
    }
    if ('claim' in verdict) {
      // What is written there is the answer as it was sent, after all hooks, and also that of handlers which write it themselves.
      followed.set(reply, follow(request.raw, reply.raw, verdict.claim, request));
      return undefined;
    }
    // As it was sent the first time: hooks that change what is sent have done so, and that of sessions would save an old one.
    send(reply.raw, verdict.answer);
    reply.hijack();
    return reply;
  };
  instance.addHook('preHandler', async (request) => {
    // Nobody has signed in for a route that there is not, and the next release may have it.
    if (request.is404 === true || !isConcerned(request.method)) return undefined;
    const hooks = preHandlersOf(request);
    // Behind all other hooks of the route, one of which may sign the sender in.
    if (!hooks.includes(hook)) hooks.push(hook);
    if (headerOf(request, 'idempotency-key') === undefined) return undefined;
    const { body } = await bodyOf(request);
    if (body !== undefined) bodies.set(request, { body });
    return undefined;
  });
}

/**
 * The list that Fastify is going through. What it offers openly would depend on the order in which the application is put together: `onRoute` tells only of
 * routes that come later, and later plugins add hooks behind ours.
 */
function preHandlersOf(request: Request): unknown[] {
  const route = routeOf(request);
  if (Array.isArray(route?.preHandler)) return route.preHandler;
  throw invalid('idempotency(shared) does not support this version of Fastify: use version 3, 4 or 5');
}

interface Route {
  readonly preHandler?: unknown;
  readonly schema?: { readonly headers?: unknown };
}

function routeOf(request: Request): Route | undefined {
  const symbol = Object.getOwnPropertySymbols(request).find(({ description }) => description === 'fastify.context');
  return Reflect.get(request, symbol ?? 'context');
}

/** A parser may hand the body on as a stream, or leave it to the handler altogether. */
async function bodyOf(request: Request): Promise<{ readonly body: unknown; readonly upload?: Upload }> {
  const { body, raw, file, files } = request;
  const stream = (body === undefined ? raw : body) as Readable | null;
  const type = headerOf(request, 'content-type');
  if (typeof stream?.pipe !== 'function') return { body: await withFiles(withoutBoundary(body, type), file ?? files) };
  if (stream.readableDidRead) return { body: undefined };
  return { body: undefined, upload: new Upload(stream, type) };
}

/** For a client that has left: the body, if all of it is there at once. Status and headers are the reply's then. */
async function unwrapped(payload: unknown, reply: Reply, keepsAll: boolean): Promise<Buffer | undefined> {
  const headers = { 'content-length': String(reply.getHeaders()['content-length']) };
  const response = isResponse(payload) ? payload : new Response(payload as ReadableStream, { headers });
  const client = { left: AbortSignal.abort(), isWatched: true };
  const answer = await new FollowedResponse(response, client, 1, keepsAll).answer;
  if (answer === BROKEN_OFF) return undefined;
  if (response === payload) reply.raw.statusCode = answer.status;
  for (const [name, value] of answer.headers) reply.header(name, value);
  return Buffer.from(answer.body);
}

/** As Fastify tells: also one of a package. */
const isResponse = (payload: unknown): payload is Response =>
  Object.prototype.toString.call(payload) === '[object Response]';

/** By itself, or as the body of a `Response`. */
function isWebStream(payload: unknown): boolean {
  const { body = payload } = (payload ?? {}) as { readonly body?: unknown };
  return typeof (body as Partial<ReadableStream> | null | undefined)?.getReader === 'function';
}
