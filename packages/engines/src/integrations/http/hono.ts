import type { Coordinator } from '../../coordinator.ts';
import { TTL_MS } from '../../features/lock/ttl.ts';
import { invalid } from '../../runtime/errors/engine-error.ts';
import { fingerprintOf } from '../../runtime/fingerprint.ts';
import { type Client, FollowedResponse } from './followed-response.ts';
import { lastingClone } from './lasting-clone.ts';
import { noteReads } from './leaving.ts';
import { type Answer, BROKEN_OFF, type IdempotencyOptions, isConcerned, judge, keepAnswer } from './requests.ts';
import { announcesBody, withoutBoundary } from './uploads.ts';

/** So many times `ttlMs` an answer may go on without its client, who may come again for it. */
const ALONE_TTLS = 6;

export interface HonoContext {
  readonly req: {
    readonly raw: Request;
    readonly method: string;
    readonly url: string;
    header(name: string): string | undefined;
    arrayBuffer(): Promise<ArrayBuffer>;
    formData(): Promise<FormData>;
    /** By how it was read. */
    readonly bodyCache?: object;
  };
  /** On Node.js it has that one's own request. */
  readonly env?: unknown;
  /** Whether there is an answer: `res` gives an empty one when there is none. */
  readonly finalized: boolean;
  get res(): Response;
  set res(answer: Response | undefined);
  /** With the headers that have been set so far. */
  newResponse(body: null): Response;
}

export async function answerHono<Tx>(
  shared: Coordinator<Tx>,
  options: IdempotencyOptions,
  context: HonoContext,
  next: () => Promise<void>,
): Promise<Response | undefined> {
  const { req } = context;
  const key = req.header('idempotency-key');
  const { pathname, search } = new URL(req.url);
  const body = key === undefined || !isConcerned(req.method) ? '' : await bodyOf(context);
  const accepted = req.header('accept-encoding');
  const asked = {
    method: req.method,
    url: pathname + search,
    key,
    accepted,
    credentials: [req.header('authorization'), req.header('cookie')] as const,
    body,
    preset: key === undefined && options.required !== true ? [] : [...context.newResponse(null).headers],
    exchange: context,
    request: context,
  };
  const verdict = await judge(shared, asked, options);
  if (verdict !== undefined && 'answer' in verdict) return give(context, verdict.answer);
  const client = verdict && clientOf(context);
  try {
    await next();
  } catch (error) {
    if (verdict !== undefined) await keepAnswer(verdict.claim, BROKEN_OFF);
    throw error;
  }
  if (verdict === undefined || client === undefined) return undefined;
  if (!context.finalized) return void (await keepAnswer(verdict.claim, BROKEN_OFF));
  const aloneMs = ALONE_TTLS * (options.ttlMs ?? TTL_MS);
  const following = new FollowedResponse(context.res, client, aloneMs, verdict.claim.keepsAll);
  const kept = following.answer.then((answer) => keepAnswer(verdict.claim, answer));
  if (following.isStreamed) context.res = following.endingAfter(kept);
  else await kept;
  return following.isUsedUp ? give(context, await following.answer) : undefined;
}

function give(context: HonoContext, answer: Answer): Response {
  // Otherwise the headers that were set so far replace those of the answer, its cookies among them.
  context.res = undefined;
  context.res = responseOf(answer);
  return context.res;
}

function clientOf({ req: { raw }, env }: HonoContext): Client {
  const client = { left: raw.signal, isWatched: false };
  const watch = (): void => {
    client.isWatched = true;
  };
  noteReads(raw, 'signal', watch);
  // Not `incoming`, at which `getConnInfo` looks.
  noteReads(Object(env), 'outgoing', watch);
  return client;
}

/** Both the context and its raw request, which handlers hand on, have it afterwards. */
async function bodyOf({ req, env }: HonoContext): Promise<Uint8Array | string> {
  // Of a form that was read as one, Hono makes bytes anew, with another boundary each time.
  if (Object.keys(req.bodyCache ?? {})[0] === 'formData') {
    checkWhole(env, undefined);
    return fingerprintOfForm(await req.formData());
  }
  const bytes = new Uint8Array(await (req.raw.bodyUsed ? readAgain(req) : lastingClone(req.raw).arrayBuffer()));
  checkWhole(env, bytes.length);
  return withoutBoundary(bytes, req.header('content-type'));
}

/** Who has read it from the context has left it there. */
function readAgain(req: HonoContext['req']): Promise<ArrayBuffer> {
  const isLeft = Object.keys(req.bodyCache ?? {}).length > 0;
  const message =
    'the idempotency middleware needs the request body, but c.req.raw was already consumed: read from c.req or c.req.raw.clone() instead';
  return req.arrayBuffer().catch((error: unknown) => Promise.reject(isLeft ? error : invalid(message)));
}

/** When a client of HTTP/2 leaves, Node.js lets its body end as if that were all. Over HTTP/1 reading it fails, and so does this. */
function checkWhole(env: unknown, bytes: number | undefined): void {
  const { stream, headers } = Object(Object(env).incoming);
  if (stream?.destroyed !== true || !announcesBody(headers) || bytes === Number(headers['content-length'])) return;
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

/** With some statuses even an empty body is refused. The server says its length, so it is not in chunks. */
const responseOf = ({ status, headers, body }: Answer): Response =>
  new Response(body.length === 0 ? null : (body as Uint8Array<ArrayBuffer>), {
    status,
    headers: headers.flatMap(([name, value]): [string, string][] =>
      name.toLowerCase() === 'transfer-encoding' ? [] : [[name, value]],
    ),
  });
