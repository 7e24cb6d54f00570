/** Answers on Node.js's own response, which Express and Fastify write on as well. */

import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Readable } from 'node:stream';
import { isBytes } from '@quorate/patterns/base';
import { HAVE_NO_BODY, isShort, lengthOf } from './answer.ts';
import { holdOpen } from './hold-open.ts';
import { Leaving } from './leaving.ts';
import {
  type Answer,
  BROKEN_OFF,
  type Claimed,
  headerLists,
  headersOf,
  invitesRepeat,
  keepAnswer,
  type Verdict,
} from './requests.ts';
import { announcesBody, cutShort } from './uploads.ts';
import { warnOnce } from './warn-once.ts';

export function send(response: ServerResponse, answer: Answer): void {
  for (const [name, value] of headerLists(answer)) response.setHeader(name, value);
  if (answer.body.length > 0 && answer.status !== 204) response.setHeader('content-length', answer.body.length);
  // Before the end: together with it, Node.js garbles file names that are not ASCII.
  response.writeHead(answer.status);
  // Even an empty one is refused for a 204 by `rejectNonStandardBodyWrites`.
  response.end(answer.body.length > 0 ? answer.body : undefined);
}

/** `stream`: of HTTP/2. Over HTTP/1 an application may have given that name to something else. */
export const hasLeft = (response: ServerResponse & { readonly stream?: Readable }): boolean =>
  response.destroyed || response.stream?.destroyed === true;

/** Once its client has left: Node.js drops what is unread, and over HTTP/2 lets it end as if that were all, which parsers notice only by its length, or in JSON. */
function mayLackBody({ headers, httpVersionMajor, readableEnded }: IncomingMessage, { uploadRead }: Claimed): boolean {
  const isUnchecked =
    httpVersionMajor > 1 &&
    headers['content-length'] === undefined &&
    !/[/+]json\b/i.test(headers['content-type'] ?? '');
  return announcesBody(headers) && (uploadRead !== undefined || !readableEnded || isUnchecked);
}

/** A time limit has answered while the engine was asked, or the client has left with its upload. Nothing has been done, so the key is given back. */
export async function isTooLate(
  request: IncomingMessage,
  response: ServerResponse,
  verdict: NonNullable<Verdict>,
): Promise<boolean> {
  const isBodyLost = 'claim' in verdict && hasLeft(response) && mayLackBody(request, verdict.claim);
  if (!response.writableEnded && !isBodyLost) return false;
  if ('claim' in verdict) await verdict.claim.key.drop().catch(() => {});
  return true;
}

type Head = Pick<Answer, 'status' | 'headers'>;
type Method = (...parameters: unknown[]) => unknown;

/** For a request that will never be answered. Some of its work may have been done, so nobody must begin it a second time. */
const giveUp = (claim: Claimed): void => void keepAnswer(claim, BROKEN_OFF);

/** Requests that the framework answers because their handler takes too long: its 503 does not mean that nothing was done. */
export const timedOut: WeakSet<IncomingMessage> = new WeakSet();

/** `timedout`: of Express's `connect-timeout`. */
const goesOn = (request: IncomingMessage & { timedout?: unknown }): boolean =>
  timedOut.has(request) || request.timedout === true;

const HEADER_AT_END =
  'a response was truncated: middleware that changes headers inside res.end() must come after the idempotency middleware';

/** Told of responses that nobody has any more, so that nobody can end them. */
const lost = new FinalizationRegistry<Claimed>(giveUp);

/**
 * Listens to what the handler writes, and holds its end back until the answer is kept. What it gives is to be called when the body comes from a source that is cancelled once
 * the client has left. `wrapper`: the framework's own request.
 */
export function follow(
  request: IncomingMessage,
  response: ServerResponse,
  claim: Claimed,
  wrapper?: object,
): () => void {
  /** Until they are too much to be kept. */
  const chunks: Uint8Array[] = [];
  let collected = 0;
  /** How many there were when the client left. */
  let chunksSeen: number | undefined;
  let isAnswered = response.headersSent;
  /** Its head had left before the client did. */
  let hadBegun = false;
  /** Over HTTP/2 the handler takes what has come of an upload for all of it, and answers to that. */
  let mayBeCut = request.httpVersionMajor > 1 && hasLeft(response);
  let head: Head | undefined;
  /** At its first write, which sends no head to a client that has left. */
  let statusBegun: number | undefined;
  let isSettled = false;
  /** From the handler's end on; resolves when that has been handed on. */
  let ending: Promise<void> | undefined;
  const settle = (): boolean => {
    if (isSettled) return false;
    isSettled = true;
    lost.unregister(claim);
    return true;
  };
  const answerOf = (body: Uint8Array): Answer => {
    return { status: response.statusCode, headers: headersOf(response.getHeaders()), ...head, body };
  };
  const keep = (answer: Answer, isCut: boolean): Promise<void> =>
    keepAnswer(
      mayBeCut ? { ...claim, uploadRead: () => cutShort(claim.uploadRead?.()) } : claim,
      isCut || (goesOn(request) && invitesRepeat(answer)) ? BROKEN_OFF : answer,
    );
  const abandon = (): void => {
    if (!settle()) return;
    // A client that was told the length may leave with the last byte, before the source has read its own end.
    const answer = answerOf(Buffer.concat(chunks));
    void keep(answer, answer.body.length === 0 || answer.body.length !== Number(lengthOf(answer)));
  };
  /** Over HTTP/2 a write for nobody destroys the response, and Fastify writes large values in pieces. */
  const takesRest = (): boolean =>
    request.httpVersionMajor > 1 &&
    leaving.overlooking(() => hasLeft(response)) &&
    lengthOf(answerOf(new Uint8Array(0))) !== undefined;
  lost.register(response, claim, claim);
  // A client that has gone is no reason by itself: the work may go on.
  response.prependOnceListener('close', () => {
    if (isSettled) return;
    chunksSeen = chunks.length;
    hadBegun = isAnswered;
    mayBeCut ||= request.httpVersionMajor > 1 && !request.readableEnded;
    if (isAnswered && !hasClientLeft(request)) abandon();
    // But a stream that is piped into it stops here, and nobody ends it.
    response.once('unpipe', abandon);
    noteLeaving();
    queueMicrotask(() => !isSettled && takesRest() && response.emit('drain'));
  });
  // So does one that is piped into it later, as by `sendFile`.
  response.on('pipe', (source) => {
    if (hasLeft(response) || chunksSeen !== undefined) whenStalled(source, abandon);
  });
  const leaving = new Leaving(request, response, wrapper);
  const noteLeaving = (): void => {
    // A compression would make a stream of the answer, which stops where nobody reads.
    request.headers['accept-encoding'] = 'identity';
    leaving.happen();
  };
  if (hasLeft(response)) noteLeaving();
  const own = response as unknown as Record<'destroy' | 'end' | 'write' | 'writeHead', Method>;
  const { destroy, end, write, writeHead } = own;
  own.destroy = (...parameters) => {
    abandon();
    return destroy.apply(response, parameters);
  };
  own.writeHead = (status, ...rest) => {
    // As the handler means it: others may have wrapped the response, and change what is sent, as to compress it.
    const headers = headersWith(response, rest.find((each) => typeof each === 'object' && each !== null) ?? {});
    const written = writeHead.call(response, status, ...rest);
    head ??= { status: Number(status), headers };
    isAnswered = true;
    return written;
  };
  own.write = (...parameters) => {
    if (ending !== undefined) return refuseWrite(parameters.at(-1));
    if (isSettled) return write.apply(response, parameters);
    statusBegun ??= head?.status ?? Number(response.statusCode);
    for (const chunk of collected > claim.answerMaxBytes ? [] : bytesOf(parameters)) {
      chunks.push(chunk);
      collected += chunk.length;
    }
    // Its callback would get an error.
    if (parameters.some(isFunction)) leaving.watch();
    else if (takesRest()) return true;
    return leaving.overlooking(() => write.apply(response, parameters));
  };
  own.end = (...parameters) => {
    if (ending !== undefined) return callingBack(response, ending, parameters);
    // What is refused is refused now, to the handler, which may still answer otherwise.
    if (isSettled || !isBody(parameters[0])) return end.apply(response, parameters);
    const isStreamed = chunks.length > 0 || hadBegun;
    const isKnown = leaving.isKnown;
    const all = [...chunks, ...bytesOf(parameters)];
    const body = Buffer.concat(all);
    // From here on nobody can change them, as after any other end.
    if (!response.headersSent) writeOwnHead(response, chunks.length === 0 ? body.length : 0);
    settle();
    Object.defineProperty(response, 'writableEnded', { value: true, configurable: true });
    const answer = answerOf(body);
    // Who adds nothing after its client has left in the middle has most likely been told by other middleware.
    const hasStopped = all.length > 0 && all.length === chunksSeen;
    const mayHaveStopped = isKnown && (isStreamed || lacksBody(answer));
    const length = lengthOf(answer);
    // Where no head has left, the answer to an error may have been added.
    const isMixed = hasLeft(response) && answer.status >= 400 && (statusBegun ?? answer.status) !== answer.status;
    const misfits = hasLeft(response) && isStreamed ? body.length !== Number(length) : isShort(answer);
    const isCut = length === undefined ? mayHaveStopped || hasStopped : misfits && collected <= claim.answerMaxBytes;
    const letGo = holdOpen(request, response);
    ending = keep(answer, (isCut || isMixed) && !HAVE_NO_BODY.includes(answer.status))
      .then(() => {
        delete (response as { writableEnded?: boolean }).writableEnded;
        own.write = write;
        end.apply(
          response,
          parameters.filter((each) => !isFunction(each)),
        );
      })
      .catch((error: unknown) => {
        if (Object(error).code === 'ERR_HTTP_HEADERS_SENT') warnOnce(follow, HEADER_AT_END);
        destroy.call(response, error);
      })
      .finally(letGo);
    return callingBack(response, ending, parameters);
  };
  return () => (hasLeft(response) || chunksSeen !== undefined ? abandon() : void response.once('close', abandon));
}

const isFunction = (value: unknown): value is Method => typeof value === 'function';

/** Node.js would never call that of `end`, should the connection break while it is held back. */
function callingBack(response: ServerResponse, ending: Promise<void>, parameters: readonly unknown[]): ServerResponse {
  const callback = parameters.find(isFunction);
  if (callback === undefined) return response;
  const over = new Promise((resolve) => response.once('finish', resolve).once('close', resolve));
  void ending.then(() => hasLeft(response) || over).then(() => queueMicrotask(() => callback.call(response)));
  return response;
}

function refuseWrite(callback: unknown): false {
  const error = Object.assign(new Error('write after end'), { code: 'ERR_STREAM_WRITE_AFTER_END' });
  if (typeof callback === 'function') queueMicrotask(() => callback(error));
  return false;
}

/** Within which a source that was paused at its last chunk ends, or one that a compression holds up goes on. */
const STALLED_MS = 1000;

function whenStalled(source: Readable, stalled: () => void): void {
  const look = (): void => {
    if (!source.readableEnded && (source.destroyed || source.readableFlowing === false)) stalled();
  };
  let timer: NodeJS.Timeout | undefined;
  for (const event of ['pause', 'close'])
    source.on(event, () => {
      timer = timer?.refresh() ?? setTimeout(look, STALLED_MS).unref();
    });
}

/** Of what `write` or `end` gets: one, or none. */
function bytesOf([chunk, encoding]: readonly unknown[]): Uint8Array[] {
  if (typeof chunk === 'string')
    return [Buffer.from(chunk, typeof encoding === 'string' ? (encoding as BufferEncoding) : 'utf8')];
  return isBytes(chunk) ? [new Uint8Array(chunk)] : [];
}

/** As `end` takes it: also nothing, or only a callback. */
const isBody = (chunk: unknown): boolean =>
  !chunk || typeof chunk === 'string' || typeof chunk === 'function' || ArrayBuffer.isView(chunk);

/** With any of these the handler has said how the end of its answer is known. */
const FRAMING = ['content-length', 'transfer-encoding', 'trailer'];

/** `length`: 0 when it is not to be said. Throws for a status that there is not, and leaves nothing behind then. */
function writeOwnHead(response: ServerResponse, length: number): void {
  const saysLength = length > 0 && response.statusCode !== 204 && !FRAMING.some((name) => response.hasHeader(name));
  if (saysLength) response.setHeader('content-length', length);
  try {
    response.writeHead(response.statusCode);
  } catch (error) {
    if (saysLength) response.removeHeader('content-length');
    throw error;
  }
}

/** As tRPC and Koa end an answer that they do not write, since nobody would read it. */
const lacksBody = ({ status, headers, body }: Answer): boolean =>
  body.length === 0 && (status === 200 || headers.some(([name]) => name.toLowerCase() === 'content-type'));

/** Its side of the connection has ended or failed. Otherwise it was this one that cut it, as Express does when a handler fails within its answer. */
function hasClientLeft({ httpVersionMajor, socket }: IncomingMessage): boolean {
  return httpVersionMajor > 1 || socket.readableEnded || socket.errored !== null;
}

/** Those of the response, with what `writeHead` gets: an object, or a list of names and values, in pairs or not. */
function headersWith(response: ServerResponse, given: object): [string, string][] {
  let added = Object.entries(given) as [string, unknown][];
  if (Array.isArray(given)) {
    const pairs = Array.isArray(given[0])
      ? given
      : given.flatMap((name, i) => (i % 2 === 0 ? [[name, given[i + 1]]] : []));
    added = pairs as [string, unknown][];
  }
  const names = new Set(added.map(([name]) => name.toLowerCase()));
  const before = headersOf(response.getHeaders()).filter(([name]) => !names.has(name.toLowerCase()));
  return [...before, ...added.flatMap(([name, value]) => headersOf({ [name]: value }))];
}
