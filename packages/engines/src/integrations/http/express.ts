/** For Express, and everything else that passes on Node.js's own request and response. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Coordinator } from '../../coordinator.ts';
import { invalid } from '../../runtime/errors/engine-error.ts';
import { withFiles } from './parsed.ts';
import { headersOf, type IdempotencyOptions, isConcerned, judge } from './requests.ts';
import { follow, isTooLate, send } from './responses.ts';
import { Upload, withoutBoundary } from './uploads.ts';
import { warnOnce } from './warn-once.ts';

export type ExpressRequest = IncomingMessage & {
  readonly body?: unknown;
  readonly fields?: unknown;
  readonly file?: unknown;
  readonly files?: unknown;
  readonly originalUrl?: string;
};
export type Next = (error?: unknown) => void;

export async function answerExpress<Tx>(
  shared: Coordinator<Tx>,
  options: IdempotencyOptions,
  request: ExpressRequest,
  response: ServerResponse,
  next: Next,
): Promise<void> {
  const { method = 'GET', headers, originalUrl, url = '' } = request;
  if (!isConcerned(method)) return next();
  try {
    const key = headers['idempotency-key'] as string | undefined;
    const files = request.file ?? request.files;
    // express-formidable keeps them apart.
    const body = files && request.fields ? [request.body, request.fields] : request.body;
    const isParsed = body !== undefined || Object.keys(files ?? {}).length > 0;
    if (key !== undefined && !isParsed && hasBody(request) && !(await isEmpty(request)))
      throw unparsed(headers['content-type']);
    const accepted = headers['accept-encoding'] as string | undefined;
    const preset = headersOf(response.getHeaders());
    const type = headers['content-type'];
    const parsed = key === undefined ? undefined : await withFiles(withoutBoundary(body, type), files);
    const asked = { method, url: originalUrl ?? url, key, accepted, body: parsed, preset, exchange: response, request };
    // Express 4 makes `{}` of what no parser has read: the route may do that.
    const isUnread = parsed === '{}' && hasBody(request) && !request.readableDidRead;
    if (parsed === '{}' && wasReadAside(request)) warnOnce(options, READ_ASIDE);
    const isUnannounced = key !== undefined && (!isParsed || parsed === '{}') && mayHaveFrames(request);
    const upload = isUnread || isUnannounced ? new Upload(request, type) : undefined;
    const credentials = [headers.authorization, headers.cookie] as const;
    const verdict = await judge(shared, { ...asked, credentials, upload }, options);
    if (verdict !== undefined && (await isTooLate(request, response, verdict))) return;
    if (verdict !== undefined && 'answer' in verdict) return send(response, verdict.answer);
    if (verdict !== undefined) follow(request, response, verdict.claim);
  } catch (error) {
    return next(error);
  }
  next();
}

const READ_ASIDE =
  'the request body was read before the idempotency middleware but is not in req.body, so a different body with the same key gets the first response: assign it to req.body';

/** JSON and forms may well be empty. */
const wasReadAside = (request: IncomingMessage): boolean =>
  request.readableDidRead && hasBody(request) && !/json|form/i.test(request.headers['content-type'] ?? '');

/** Most often the sender's mistake, so Express is to answer 415. */
function unparsed(type = 'none'): Error {
  const advice = 'add express.json() or another body parser before it';
  const message = `the idempotency middleware needs the request body, but no parser has read content type ${type}: ${advice}`;
  return Object.assign(invalid(message), { status: 415, statusCode: 415 });
}

/** The real one, also when a test fakes timers later. */
const { setImmediate } = globalThis;

/** Some senders and proxies frame nothing as chunks. Its end comes with the headers, and is parsed after them. */
async function isEmpty(request: IncomingMessage): Promise<boolean> {
  await new Promise((resolve) => setImmediate(resolve));
  return request.complete && request.readableLength === 0 && !request.readableDidRead;
}

/** In HTTP/2 no header needs to tell of a body. */
const mayHaveFrames = ({ httpVersionMajor, headers, readableDidRead }: IncomingMessage): boolean =>
  httpVersionMajor > 1 && headers['content-length'] === undefined && !readableDidRead;

const hasBody = ({ headers }: IncomingMessage): boolean =>
  headers['transfer-encoding'] !== undefined || Number(headers['content-length'] ?? 0) > 0;
