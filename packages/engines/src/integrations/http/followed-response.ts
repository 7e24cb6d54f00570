import { HAVE_NO_BODY, isShort, lengthOf } from './answer.ts';
import { trulyLabelled } from './codings.ts';
import { lastingClone } from './lasting-clone.ts';
import { type Answer, BROKEN_OFF, invitesRepeat } from './requests.ts';

export interface Client {
  readonly left: AbortSignal;
  /** The handler has asked for that signal, or for the response of Node.js. */
  readonly isWatched: boolean;
}

/** A `Response` of a handler, read to its end for whoever asks again. Something was done also for one that breaks off, or was written past Hono. */
export class FollowedResponse {
  readonly answer: Promise<Answer>;
  /** Some packages have a `Response` of their own, whose clone is itself. */
  isUsedUp = false;
  readonly #response: Response;
  readonly #keepsAll: boolean;
  /** For the client, once it is streamed. */
  #passing: ReadableStreamDefaultReader<Uint8Array> | undefined;

  /** `aloneMs` after the client has left, a stream is told so, lest it be written for ever. */
  constructor(response: Response, client: Client, aloneMs: number, keepsAll: boolean) {
    this.#keepsAll = keepsAll;
    this.#response = response;
    this.answer = this.#read(client, aloneMs).catch(() => BROKEN_OFF);
  }

  /** As `streamSSE` and `streamText` say. Other bodies cannot be told from those that are there at once. */
  get isStreamed(): boolean {
    if (HAVE_NO_BODY.includes(this.#response.status)) return false;
    const { headers, body } = this.#response;
    const isEvents = headers.get('content-type')?.startsWith('text/event-stream') === true;
    return (isEvents || headers.has('transfer-encoding')) && body !== null && !body.locked && !this.isUsedUp;
  }

  /** One that leaves as it comes, and ends when it is kept. */
  endingAfter(kept: Promise<void>): Response {
    const { body, status, headers } = this.#response;
    const reader = body!.getReader();
    this.#passing = reader;
    const passing = new ReadableStream<Uint8Array>({
      async pull(controller) {
        const { done, value } = await reader.read();
        if (done) await kept.then(() => controller.close());
        else controller.enqueue(value);
      },
      cancel: (reason) => void reader.cancel(reason).catch(() => {}),
    });
    return new Response(passing, { status, headers });
  }

  async #read(client: Client, aloneMs: number): Promise<Answer> {
    const { left } = client;
    const response = this.#response;
    if (response.headers.has('x-hono-already-sent')) return BROKEN_OFF;
    const head = { status: response.status, headers: [...response.headers] };
    // Hono's server lets these have one, and throws when it is looked at.
    if (HAVE_NO_BODY.includes(head.status)) return { ...head, body: new Uint8Array(0) };
    const copy = lastingClone(response);
    this.isUsedUp = copy === response;
    const reader = copy.body?.getReader();
    if (reader === undefined) return { ...head, body: new Uint8Array(0) };
    const chunks: Uint8Array[] = [];
    /** How many there were when the client left. */
    let chunksSeen: number | undefined;
    let hasWaited = false;
    const turn = setTimeout(() => {
      hasWaited = true;
    }, 0);
    let patience: AbortSignal | undefined;
    // A handler learns that nobody reads only when both have given up.
    const giveUp = (): void => {
      for (const each of [reader, this.#passing ?? response.body]) each?.cancel().catch(() => {});
    };
    const noteLeaving = (): void => {
      chunksSeen = chunks.length;
      patience = AbortSignal.timeout(Math.min(Math.ceil(aloneMs), 2 ** 31 - 1));
      patience.addEventListener('abort', giveUp);
    };
    if (left.aborted) noteLeaving();
    else left.addEventListener('abort', noteLeaving);
    try {
      // Copies, for a handler may fill its buffer anew; and servers also send texts.
      for (let read = await reader.read(); !read.done; read = await reader.read()) chunks.push(Buffer.from(read.value));
    } finally {
      clearTimeout(turn);
      left.removeEventListener('abort', noteLeaving);
      patience?.removeEventListener('abort', giveUp);
    }
    const answer = { ...head, body: Buffer.concat(chunks) };
    const coding = response.headers.get('content-encoding');
    const labelled = trulyLabelled(answer, coding);
    if (answer.body.length === Number(lengthOf(answer))) return labelled;
    // `fetch` decodes a body, and leaves its headers. Only gzip shows for certain that it has not.
    const isAsCounted = coding === null || (/^(?:gzip|x-gzip|identity)$/i.test(coding) && labelled === answer);
    if (isShort(answer) && isAsCounted && (this.#keepsAll || !invitesRepeat(answer))) return BROKEN_OFF;
    const isOnePiece = !hasWaited && chunks.length <= 1;
    // Who adds nothing after its client has left has most likely been told by other middleware.
    const mayHaveStopped = left.aborted && !isOnePiece && (client.isWatched || chunks.length === chunksSeen);
    return patience?.aborted === true || mayHaveStopped ? BROKEN_OFF : labelled;
  }
}
