/** The middleware for Hono. */
import type { Coordinator } from '../../../../coordinator.ts';
import { invalid } from '../../../../runtime/errors/engine-error.ts';
import { fingerprintOf } from '../../../../runtime/fingerprint.ts';
import { admit, appliesTo } from '../admission.ts';
import { abandon, commitResponse, type RequestClaim, storeResponse } from '../completion.ts';
import type { IdempotencyOptions } from '../options.ts';
import { announcesBody, withoutBoundary } from '../request-body/uploads.ts';
import { observeReads } from '../response/disconnect.ts';
import type { HttpResponse } from '../response/http-response.ts';
import { type Client, WebRecorder } from '../response/web-recorder.ts';

export interface HonoContext {
  readonly req: {
    readonly raw: Request;
    readonly method: string;
    readonly url: string;
    header(name: string): string | undefined;
    arrayBuffer(): Promise<ArrayBuffer>;
    formData(): Promise<FormData>;
    /** The body, keyed by the method that read it. */
    readonly bodyCache?: object;
  };
  /** On Node.js, this contains the native request and response. */
  readonly env?: unknown;
  /** What a handler threw. Hono has already turned it into a response. */
  readonly error?: unknown;
  /** Whether there is a response. Otherwise `res` returns an empty one. */
  readonly finalized: boolean;
  get res(): Response;
  set res(response: Response | undefined);
  /** Creates a response with the headers that have been set so far. */
  newResponse(body: null): Response;
}

export async function handleHono<Tx>(
  shared: Coordinator<Tx>,
  options: IdempotencyOptions,
  context: HonoContext,
  next: () => Promise<void>,
): Promise<Response | undefined> {
  const { req } = context;
  const key = req.header('idempotency-key');
  const isNeeded = key !== undefined || options.required === true || options.transaction === true;
  if (!isNeeded || !appliesTo(req.method)) return void (await next());
  const { pathname, search } = new URL(req.url);
  const incoming = {
    method: req.method,
    url: pathname + search,
    key,
    contentType: req.header('content-type'),
    acceptEncoding: req.header('accept-encoding'),
    credentials: [req.header('authorization'), req.header('cookie')] as const,
    body: key === undefined ? '' : await bodyOf(context),
    preset: [...context.newResponse(null).headers],
    exchange: context,
    request: context,
  };
  const admission = await admit(shared, incoming, options);
  if (admission === undefined) return void (await next());
  return 'response' in admission ? respond(context, admission.response) : runHandler(context, admission.claim, next);
}

async function runHandler(
  context: HonoContext,
  claim: RequestClaim,
  next: () => Promise<void>,
): Promise<Response | undefined> {
  const client = clientOf(context);
  try {
    await claim.run(next);
  } catch (error) {
    await abandon(claim);
    throw error;
  }
  if (!context.finalized) return void (await abandon(claim));
  if (context.error !== undefined) claim.exchange.noteError(context.error);
  const recorder = new WebRecorder(context.res, client, claim.orphanMs, claim.keepsAll);
  if (claim.isTransaction) {
    const recorded = await recorder.recorded;
    const outcome = await commitResponse(claim, recorded);
    return outcome !== recorded || recorder.isConsumed ? respond(context, outcome) : undefined;
  }
  const stored = recorder.recorded.then((response) => storeResponse(claim, response));
  if (recorder.isStreamed) context.res = recorder.endingAfter(stored);
  else await stored;
  return recorder.isConsumed ? respond(context, await recorder.recorded) : undefined;
}

function respond(context: HonoContext, { status, headers, body }: HttpResponse): Response {
  // Without this, the headers that were set so far would replace those of the response, including its cookies.
  context.res = undefined;
  // Some statuses do not allow even an empty body. The server declares the length, so the body is not chunked.
  context.res = new Response(body.length === 0 ? null : (body as Uint8Array<ArrayBuffer>), {
    status,
    headers: headers.filter(([name]) => name.toLowerCase() !== 'transfer-encoding') as [string, string][],
  });
  return context.res;
}

function clientOf({ req: { raw }, env }: HonoContext): Client {
  const client = { left: raw.signal, isWatched: false };
  const watch = (): void => {
    client.isWatched = true;
  };
  observeReads(raw, 'signal', watch);
  // `incoming` does not count, because `getConnInfo()` reads it.
  observeReads(Object(env), 'outgoing', watch);
  return client;
}

/** Reads the body without consuming it, neither for the context nor for the raw request, which handlers may pass on. */
async function bodyOf({ req, env }: HonoContext): Promise<Uint8Array | string> {
  // If the body was read as a form, Hono encodes it again with a different boundary each time.
  if (Object.keys(req.bodyCache ?? {})[0] === 'formData') {
    checkComplete(env, undefined);
    return fingerprintOfForm(await req.formData());
  }
  const bytes = new Uint8Array(await (req.raw.bodyUsed ? cachedBody(req) : req.raw.clone().arrayBuffer()));
  checkComplete(env, bytes.length);
  return withoutBoundary(bytes, req.header('content-type'));
}

/** Hono caches a body that was read through the context. */
function cachedBody(req: HonoContext['req']): Promise<ArrayBuffer> {
  const isCached = Object.keys(req.bodyCache ?? {}).length > 0;
  const message =
    'the idempotency middleware needs the request body, but c.req.raw was already consumed: read from c.req or c.req.raw.clone() instead';
  return req.arrayBuffer().catch((error: unknown) => Promise.reject(isCached ? error : invalid(message)));
}

/** When an HTTP/2 client disconnects, Node.js ends its body normally. This fails instead, as reading does in HTTP/1. */
function checkComplete(env: unknown, sizeBytes: number | undefined): void {
  const { stream, headers } = Object(Object(env).incoming);
  if (stream?.destroyed !== true || !announcesBody(headers) || sizeBytes === Number(headers['content-length'])) return;
  throw Object.assign(new Error('the client disconnected before its request was read'), { code: 'ECONNRESET' });
}

async function fingerprintOfForm(form: FormData): Promise<string> {
  const parts: unknown[] = [];
  for (const [name, value] of form)
    parts.push(
      name,
      ...(typeof value === 'string' ? [value] : [value.name, new Uint8Array(await value.arrayBuffer())]),
    );
  return fingerprintOf(parts);
}
