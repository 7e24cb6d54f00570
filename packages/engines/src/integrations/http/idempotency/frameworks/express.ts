/** The middleware for Express, and for other frameworks that pass on the request and response of Node.js. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Coordinator } from '../../../../coordinator.ts';
import { invalid } from '../../../../runtime/errors/engine-error.ts';
import { admit, appliesTo, type IncomingRequest } from '../admission.ts';
import type { RequestClaim } from '../completion.ts';
import type { IdempotencyOptions } from '../options.ts';
import { withFiles } from '../request-body/parsed.ts';
import { Upload, withoutBoundary } from '../request-body/uploads.ts';
import { headerListOf } from '../response/http-response.ts';
import { send } from '../response/node-response.ts';
import { onExpressError } from './express-errors.ts';
import { capture, dropIfTooLate } from './node-http.ts';

export type ExpressRequest = IncomingMessage & {
  readonly body?: unknown;
  readonly fields?: unknown;
  readonly file?: unknown;
  readonly files?: unknown;
  readonly originalUrl?: string;
};
export type Next = (error?: unknown) => void;

const BODY_NOT_VISIBLE =
  'the request body was read before the idempotency middleware but is not in req.body, so a different body with the same key would get the first response: assign it to req.body';

/** Captured at load time, because the application's tests may install fake timers later. */
const { setImmediate } = globalThis;

export async function handleExpress<Tx>(
  shared: Coordinator<Tx>,
  options: IdempotencyOptions,
  request: ExpressRequest,
  response: ServerResponse,
  next: Next,
): Promise<void> {
  const { method = 'GET', headers, originalUrl, url = '' } = request;
  if (!appliesTo(method)) return next();
  let claim: RequestClaim | undefined;
  try {
    const key = headers['idempotency-key'] as string | undefined;
    const incoming = {
      method,
      url: originalUrl ?? url,
      key,
      contentType: headers['content-type'],
      acceptEncoding: headers['accept-encoding'] as string | undefined,
      credentials: [headers.authorization, headers.cookie] as const,
      ...(key === undefined ? { body: undefined } : await bodyOf(request)),
      preset: headerListOf(response.getHeaders()),
      exchange: response,
      request,
    };
    const admission = await admit(shared, incoming, options);
    if (admission !== undefined) {
      if (await dropIfTooLate(request, response, admission)) return;
      if ('response' in admission) return send(response, admission.response);
      claim = admission.claim;
      capture(request, response, claim);
      onExpressError(request, claim.exchange.noteError);
    }
  } catch (error) {
    return next(error);
  }
  if (claim === undefined) next();
  else claim.run(next);
}

async function bodyOf(request: ExpressRequest): Promise<Pick<IncomingRequest, 'body' | 'upload'>> {
  const type = request.headers['content-type'];
  const files = request.file ?? request.files;
  // express-formidable puts the fields of a form in `fields`.
  const parsed = files && request.fields ? [request.body, request.fields] : request.body;
  const isParsed = parsed !== undefined || Object.keys(files ?? {}).length > 0;
  if (!isParsed && hasBody(request) && !(await isEmpty(request))) throw unparsedBody(type);
  const body = await withFiles(withoutBoundary(parsed, type), files);
  // Express 4 sets the body to `{}` if no parser has read it. The route may then read the stream itself.
  const isPlaceholder = body === '{}';
  if (isPlaceholder && wasReadElsewhere(request)) throw invalid(BODY_NOT_VISIBLE);
  const isUnread = isPlaceholder && hasBody(request) && !request.readableDidRead;
  const mayArrive = (!isParsed || isPlaceholder) && mayHaveUnannouncedBody(request);
  return { body, upload: isUnread || mayArrive ? new Upload(request, type) : undefined };
}

/** JSON and forms are excluded, because they can legitimately parse to `{}`. */
const wasReadElsewhere = (request: IncomingMessage): boolean =>
  request.readableDidRead && hasBody(request) && !/json|form/i.test(request.headers['content-type'] ?? '');

/** This is usually the client's mistake, so the error makes Express respond with 415. */
function unparsedBody(type = 'none'): Error {
  const advice = 'add express.json() or another body parser before it';
  const message = `the idempotency middleware needs the request body, but no parser has read content type ${type}: ${advice}`;
  return Object.assign(invalid(message), { status: 415, statusCode: 415 });
}

/** Some clients and proxies send an empty chunked body. Its end arrives with the headers, and is parsed just after. */
async function isEmpty(request: IncomingMessage): Promise<boolean> {
  await new Promise((resolve) => setImmediate(resolve));
  return request.complete && request.readableLength === 0 && !request.readableDidRead;
}

/** In HTTP/2, a request can have a body that no header announces. */
const mayHaveUnannouncedBody = ({ httpVersionMajor, headers, readableDidRead }: IncomingMessage): boolean =>
  httpVersionMajor > 1 && headers['content-length'] === undefined && !readableDidRead;

const hasBody = ({ headers }: IncomingMessage): boolean =>
  headers['transfer-encoding'] !== undefined || Number(headers['content-length'] ?? 0) > 0;
