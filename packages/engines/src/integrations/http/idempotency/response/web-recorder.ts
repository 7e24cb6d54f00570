import { INTERRUPTED } from '../problems.ts';
import { withTrueEncoding } from './codings.ts';
import { BODYLESS_STATUSES, contentLength, type HttpResponse, invitesRetry, isTruncated } from './http-response.ts';

export interface Client {
  /** Aborts when the client disconnects. */
  readonly left: AbortSignal;
  /** Whether the handler has accessed that signal, or the Node.js response. */
  readonly isWatched: boolean;
}

/** Reads a copy of a handler's `Response` to its end, so that it can be stored. */
export class WebRecorder {
  /** `INTERRUPTED` if the body failed, may be incomplete, or was written past the framework. */
  readonly recorded: Promise<HttpResponse>;
  /** Whether recording consumed the original. Some packages have a `Response` class whose clone is the same object. */
  isConsumed = false;
  readonly #response: Response;
  readonly #keepsAll: boolean;
  /** Reads the original body for the client, if it is streamed. */
  #clientReader: ReadableStreamDefaultReader<Uint8Array> | undefined;

  /** @param orphanMs How long after the client has left the body is cancelled, so that a stream cannot run forever. */
  constructor(response: Response, client: Client, orphanMs: number, keepsAll: boolean) {
    this.#keepsAll = keepsAll;
    this.#response = response;
    this.recorded = this.#record(client, orphanMs).catch(() => INTERRUPTED);
  }

  /**
   * Recognises the headers of `streamSSE` and `streamText`. Other streams look like bodies that are already complete.
   */
  get isStreamed(): boolean {
    if (BODYLESS_STATUSES.includes(this.#response.status)) return false;
    const { headers, body } = this.#response;
    const isEventStream = headers.get('content-type')?.startsWith('text/event-stream') === true;
    return (isEventStream || headers.has('transfer-encoding')) && body !== null && !body.locked && !this.isConsumed;
  }

  /** Returns a response that passes each chunk on immediately, but ends only after `stored`. */
  endingAfter(stored: Promise<void>): Response {
    const { body, status, headers } = this.#response;
    const reader = body!.getReader();
    this.#clientReader = reader;
    const stream = new ReadableStream<Uint8Array>({
      async pull(controller) {
        const { done, value } = await reader.read();
        if (done) await stored.then(() => controller.close());
        else controller.enqueue(value);
      },
      cancel: (reason) => void reader.cancel(reason).catch(() => {}),
    });
    return new Response(stream, { status, headers });
  }

  async #record(client: Client, orphanMs: number): Promise<HttpResponse> {
    const { left } = client;
    const response = this.#response;
    if (response.headers.has('x-hono-already-sent')) return INTERRUPTED;
    const head = { status: response.status, headers: [...response.headers] };
    // Hono's server lets these statuses have a body, and throws when it is accessed.
    if (BODYLESS_STATUSES.includes(head.status)) return { ...head, body: new Uint8Array(0) };
    const copy = response.clone();
    this.isConsumed = copy === response;
    const reader = copy.body?.getReader();
    if (reader === undefined) return { ...head, body: new Uint8Array(0) };
    const chunks: Uint8Array[] = [];
    let chunksAtDisconnect: number | undefined;
    let hasWaited = false;
    const nextTurn = setTimeout(() => {
      hasWaited = true;
    }, 0);
    let orphanTimeout: AbortSignal | undefined;
    // The handler's stream is cancelled only when both of its branches are.
    const cancel = (): void => {
      for (const branch of [reader, this.#clientReader ?? response.body]) branch?.cancel().catch(() => {});
    };
    const onDisconnect = (): void => {
      chunksAtDisconnect = chunks.length;
      orphanTimeout = AbortSignal.timeout(orphanMs);
      orphanTimeout.addEventListener('abort', cancel);
    };
    if (left.aborted) onDisconnect();
    else left.addEventListener('abort', onDisconnect);
    try {
      // Copy each chunk, because the handler may reuse its buffer. Servers also accept strings as chunks.
      for (let read = await reader.read(); !read.done; read = await reader.read()) chunks.push(Buffer.from(read.value));
    } finally {
      clearTimeout(nextTurn);
      left.removeEventListener('abort', onDisconnect);
      orphanTimeout?.removeEventListener('abort', cancel);
    }
    const recorded = { ...head, body: Buffer.concat(chunks) };
    const coding = response.headers.get('content-encoding');
    const labelled = withTrueEncoding(recorded, coding);
    if (recorded.body.length === Number(contentLength(recorded))) return labelled;
    // `fetch` decodes a body but keeps its headers. Only for gzip can we be sure that the length still applies.
    const isLengthValid = coding === null || (/^(?:gzip|x-gzip|identity)$/i.test(coding) && labelled === recorded);
    if (isTruncated(recorded) && isLengthValid && (this.#keepsAll || !invitesRetry(recorded))) return INTERRUPTED;
    const isOnePiece = !hasWaited && chunks.length <= 1;
    // A handler that adds nothing after its client has left has probably been told by other middleware.
    const mayHaveStopped = left.aborted && !isOnePiece && (client.isWatched || chunks.length === chunksAtDisconnect);
    return orphanTimeout?.aborted === true || mayHaveStopped ? INTERRUPTED : labelled;
  }
}
