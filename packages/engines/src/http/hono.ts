import type { Coordinator } from '../coordinator.ts';
import { fingerprintOf } from '../once/fingerprint.ts';
import { type Answer, BROKEN_OFF, type IdempotencyOptions, judge, keepAnswer } from './requests.ts';
import { boundaryOf } from './uploads.ts';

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
  const body = key === undefined ? '' : await bodyOf(req);
  const accepted = req.header('accept-encoding');
  const asked = {
    method: req.method,
    url: pathname + search,
    key,
    accepted,
    body,
    preset: key === undefined && options.required !== true ? [] : [...context.newResponse(null).headers],
    exchange: context,
    request: context,
  };
  const verdict = await judge(shared, asked, options);
  if (verdict !== undefined && 'answer' in verdict) {
    // Otherwise the headers that were set so far replace those of the answer, its cookies among them.
    context.res = undefined;
    context.res = responseOf(verdict.answer);
    return context.res;
  }
  try {
    await next();
  } catch (error) {
    if (verdict !== undefined) await keepAnswer(verdict.claim, BROKEN_OFF);
    throw error;
  }
  if (verdict === undefined) return undefined;
  const kept = answerOf(context).then((answer) => keepAnswer(verdict.claim, answer));
  if (context.finalized && isStreamed(context.res)) context.res = endingAfter(kept, context.res);
  else await kept;
  return undefined;
}

/** Both the context and its raw request, which handlers hand on, have it afterwards. */
async function bodyOf(req: HonoContext['req']): Promise<Uint8Array | string> {
  // Of a form that was read as one, Hono makes bytes anew, with another boundary each time.
  if (Object.keys(req.bodyCache ?? {})[0] === 'formData') return fingerprintOfForm(await req.formData());
  // Whoever read it before has left it with the context.
  const bytes = new Uint8Array(await (req.raw.bodyUsed ? req.arrayBuffer() : req.raw.clone().arrayBuffer()));
  const boundary = boundaryOf(req.header('content-type'));
  return boundary === undefined
    ? bytes
    : Buffer.from(Buffer.from(bytes).toString('latin1').replaceAll(boundary, ''), 'latin1');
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

/** As `streamSSE` and `streamText` say. Other bodies cannot be told from those that are there at once. */
const isStreamed = (response: Response): boolean =>
  (response.headers.has('transfer-encoding') ||
    response.headers.get('content-type')?.startsWith('text/event-stream') === true) &&
  response.body !== null &&
  !response.body.locked;

/** It leaves as it comes, and ends when it is kept. */
const endingAfter = (kept: Promise<void>, { body, status, headers }: Response): Response =>
  new Response(body!.pipeThrough(new TransformStream({ flush: () => kept })), { status, headers });

/** Something was done also for an answer that is missing, breaks off, or was written past Hono. */
async function answerOf({ finalized, res, req }: HonoContext): Promise<Answer> {
  if (!finalized || res.headers.has('x-hono-already-sent')) return BROKEN_OFF;
  const [status, headers] = [res.status, [...res.headers]];
  const { signal } = req.raw;
  const chunks: Uint8Array[] = [];
  /** How many there were when the client left. */
  let chunksSeen = signal.aborted ? 0 : undefined;
  const noteLeaving = (): void => {
    chunksSeen = chunks.length;
  };
  signal.addEventListener('abort', noteLeaving);
  try {
    const { body } = res.clone();
    for await (const chunk of body ?? []) chunks.push(chunk);
    // Who adds nothing after its client has left has most likely stopped for that reason.
    const isCut = body !== null && chunks.length === chunksSeen;
    return isCut ? BROKEN_OFF : { status, headers, body: Buffer.concat(chunks) };
  } catch {
    return BROKEN_OFF;
  } finally {
    signal.removeEventListener('abort', noteLeaving);
  }
}

/** With some statuses even an empty body is refused. */
const responseOf = ({ status, headers, body }: Answer): Response =>
  new Response(body.length === 0 ? null : (body as Uint8Array<ArrayBuffer>), {
    status,
    headers: headers.map(([name, value]): [string, string] => [name, value]),
  });
