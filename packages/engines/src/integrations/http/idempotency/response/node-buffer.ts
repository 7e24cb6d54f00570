/** Holds back a whole Node.js response until its transaction has ended, so that a failed commit can replace it. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { abandon, commitResponse, type RequestClaim } from '../completion.ts';
import { INTERRUPTED } from '../problems.ts';
import { holdOpen } from './hold-open.ts';
import { BODYLESS_STATUSES, type HttpResponse, isTruncated } from './http-response.ts';
import {
  callBackAfter,
  chunksIn,
  headersAtWriteHead,
  isDisconnected,
  isFunction,
  isValidEnd,
  refuseWriteAfterEnd,
  send,
  type Writable,
} from './node-response.ts';
import { BODY_MAX_BYTES } from './store-limit.ts';

/** The buffered response is sent with a `Content-Length` and without trailers. */
const FRAMING = /^(?:content-length|transfer-encoding|trailer)$/i;

type State =
  | { readonly kind: 'open' }
  /** The handler has ended the response. `sent` resolves when the outcome of the commit has been passed on. */
  | { readonly kind: 'ended'; readonly sent: Promise<void> }
  | { readonly kind: 'abandoned' };

export class NodeBuffer {
  readonly #request: IncomingMessage;
  readonly #response: ServerResponse;
  readonly #claim: RequestClaim;
  readonly #original: Writable;
  #state: State = { kind: 'open' };
  #head: Omit<HttpResponse, 'body'> | undefined;
  #chunks: Uint8Array[] = [];
  #sizeBytes = 0;
  /** Whether a disconnect of the client may have cut the request body or the response short. */
  #isStreamed: boolean;
  #orphanTimer: NodeJS.Timeout | undefined;

  constructor(request: IncomingMessage, response: ServerResponse, claim: RequestClaim) {
    this.#request = request;
    this.#response = response;
    this.#claim = claim;
    this.#isStreamed = claim.uploadRead !== undefined;
    const { destroy, end, flushHeaders, write, writeHead } = response as unknown as Writable;
    this.#original = { destroy, end, flushHeaders, write, writeHead };
    Object.assign(response, {
      writeHead: (status, ...rest) => this.#writeHead(Number(status), rest),
      flushHeaders: () => this.#implicitHead(),
      write: (...parameters) => this.#write(parameters),
      end: (...parameters) => this.#end(parameters),
      destroy: (...parameters) => {
        this.#abandon();
        return destroy.apply(response, parameters);
      },
    } satisfies Writable);
    Object.defineProperties(response, {
      headersSent: { configurable: true, get: () => this.#head !== undefined },
      writableEnded: { configurable: true, get: () => this.#state.kind === 'ended' },
    });
    if (isDisconnected(response)) this.#onDisconnect();
    else response.prependOnceListener('close', () => this.#onDisconnect());
  }

  /** Call this if the body comes from a source that is cancelled when the client leaves. */
  dependsOnClient(): void {
    this.#isStreamed = true;
  }

  #writeHead(status: number, rest: readonly unknown[]): ServerResponse {
    // Fail now, as Node.js would, and not after the commit.
    if (!(status >= 100 && status <= 999))
      throw Object.assign(new RangeError(`Invalid status code: ${status}`), { code: 'ERR_HTTP_INVALID_STATUS_CODE' });
    this.#head ??= { status, headers: headersAtWriteHead(this.#response, rest) };
    this.#response.statusCode = this.#head.status;
    return this.#response;
  }

  /** Goes through the response, because later middleware may have wrapped `writeHead` to add headers. */
  #implicitHead(): void {
    if (this.#head === undefined) this.#response.writeHead(this.#response.statusCode);
  }

  #write(parameters: readonly unknown[]): boolean {
    if (this.#state.kind !== 'open') return refuseWriteAfterEnd(parameters.at(-1));
    this.#implicitHead();
    this.#isStreamed = true;
    for (const chunk of chunksIn(parameters)) {
      this.#chunks.push(chunk);
      this.#sizeBytes += chunk.length;
    }
    // An endless stream would otherwise exhaust the memory.
    if (this.#sizeBytes > BODY_MAX_BYTES) this.#response.destroy();
    const callback = parameters.find(isFunction);
    if (callback !== undefined) queueMicrotask(() => callback());
    return true;
  }

  #end(parameters: readonly unknown[]): unknown {
    const response = this.#response;
    if (this.#state.kind === 'ended') return callBackAfter(response, this.#state.sent, parameters);
    if (this.#state.kind === 'abandoned') return callBackAfter(response, Promise.resolve(), parameters);
    // Node.js throws for an invalid argument, and the handler may still send another response.
    if (!isValidEnd(parameters[0])) return this.#original.end.apply(response, [...parameters]);
    this.#implicitHead();
    clearTimeout(this.#orphanTimer);
    const written = { ...this.#head!, body: Buffer.concat([...this.#chunks.splice(0), ...chunksIn(parameters)]) };
    const isIncomplete =
      (this.#isStreamed && isDisconnected(response)) ||
      (isTruncated(written) && !BODYLESS_STATUSES.includes(written.status));
    const letGo = holdOpen(this.#request, response);
    const sent = commitResponse(this.#claim, isIncomplete ? INTERRUPTED : written)
      .then((outcome) => this.#send(outcome))
      .catch((error: unknown) => void this.#original.destroy.call(response, error))
      .finally(letGo);
    this.#state = { kind: 'ended', sent };
    return callBackAfter(response, sent, parameters);
  }

  #send(outcome: HttpResponse): void {
    const response = this.#response;
    // This also removes the wrappers of later middleware, which have already processed the response.
    Object.assign(response, this.#original);
    for (const name of ['headersSent', 'writableEnded']) Reflect.deleteProperty(response, name);
    for (const name of response.getHeaderNames()) response.removeHeader(name);
    send(response, { ...outcome, headers: outcome.headers.filter(([name]) => !FRAMING.test(name)) });
  }

  /** A handler that has not started its response may still finish, so that a retry finds the work done. */
  #onDisconnect(): void {
    if (this.#state.kind !== 'open') return;
    if (this.#head !== undefined) return this.#abandon();
    this.#orphanTimer = setTimeout(() => this.#abandon(), this.#claim.orphanMs).unref();
  }

  #abandon(): void {
    if (this.#state.kind !== 'open') return;
    this.#state = { kind: 'abandoned' };
    this.#chunks = [];
    clearTimeout(this.#orphanTimer);
    void abandon(this.#claim);
  }
}
