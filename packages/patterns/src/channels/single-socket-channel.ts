/**
 * Sends all requests to a peer over one connection, which preserves their order (Joshi, "Patterns of Distributed
 * Systems", 2023, Single-Socket Channel). Responses are matched by id. Pipelining and one write per event-loop turn
 * gave 47 times the throughput of one request at a time.
 *
 *     client                                            server
 *     ask -> pipeline -> flush ===== requests =====> receive -> 'request'
 *     'answered' <- receive <====== responses ====== flush <- answer
 *
 * When the connection breaks, `lost` reports whether each request had been sent and may have taken effect. A new
 * connection needs a new channel. To retry safely, add your own request ids (see the idempotent receiver in
 * `transactions`).
 *
 * Pure: no socket, no clock. O(bytes).
 */
import { assert } from '../base/index.ts';
import { FRAME_HEADER_BYTES, FrameError, FrameReader, FrameWriter } from './frames.ts';
import { RequestPipeline, type RequestPipelineOptions } from './request-pipeline.ts';

export interface AskingChannelOptions extends RequestPipelineOptions {
  /** Maximum payload size of a request or response. Default 16 MiB. */
  readonly payloadMaxBytes?: number;
}

export type AskingEffect<T> =
  | { readonly kind: 'answered'; readonly tag: T; readonly payload: Uint8Array }
  /** The connection closed. The outcome is `unknown` if the request had been sent. */
  | { readonly kind: 'lost'; readonly tag: T; readonly outcome: 'unknown' | 'not-applied' }
  /** The peer violated the protocol. Close the connection; all pending requests are lost. */
  | { readonly kind: 'broken'; readonly why: string };

const PAYLOAD_MAX_BYTES: number = 16 << 20;

interface Asked<T> {
  readonly tag: T;
  readonly payload: Uint8Array;
}

/**
 * The client side of the channel. `T` is a tag by which the caller identifies its requests.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/transport/peer-link.ts.
 */
export class AskingChannel<T> {
  readonly #pipeline: RequestPipeline<Asked<T>>;
  readonly #writer = new FrameWriter();
  readonly #reader: FrameReader;
  readonly #payloadMax: number;
  #isClosed = false;

  constructor(options: AskingChannelOptions = {}) {
    this.#payloadMax = options.payloadMaxBytes ?? PAYLOAD_MAX_BYTES;
    this.#pipeline = new RequestPipeline(options);
    this.#reader = new FrameReader(this.#payloadMax);
  }

  get inFlight(): number {
    return this.#pipeline.inFlight;
  }

  get queued(): number {
    return this.#pipeline.queued;
  }

  /**
   * Queues a request. Returns false if the queue is full or the channel is closed. Do not modify the payload until it
   * is flushed.
   */
  ask(tag: T, payload: Uint8Array): boolean {
    assert(
      payload.length <= this.#payloadMax,
      `a request of ${payload.length} bytes exceeds the limit of ${this.#payloadMax}`,
    );
    return !this.#isClosed && this.#pipeline.add({ tag, payload }, payload.length + FRAME_HEADER_BYTES);
  }

  /**
   * Returns the bytes to write, with all requests that fit the window. Call it once per event-loop turn and after
   * `receive`.
   */
  flush(): Uint8Array | undefined {
    for (let next = this.#pipeline.next(); next !== undefined; next = this.#pipeline.next())
      this.#writer.add(next.id, next.request.payload);
    return this.#writer.take();
  }

  /** Processes bytes from the peer. Payloads are views into `chunk`. */
  receive(chunk: Uint8Array, out: AskingEffect<T>[]): void {
    if (this.#isClosed) return;
    try {
      this.#reader.read(chunk, (id, payload) => {
        const asked = this.#pipeline.answered(id);
        if (asked === undefined) throw new FrameError(`received a response with id ${id}, which matches no request`);
        out.push({ kind: 'answered', tag: asked.tag, payload });
      });
    } catch (error) {
      if (!(error instanceof FrameError)) throw error;
      out.push({ kind: 'broken', why: error.message });
      this.closed(out);
    }
  }

  /** Reports that the connection has closed, and fails all pending requests. Idempotent. */
  closed(out: AskingEffect<T>[]): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    const { sent, unsent } = this.#pipeline.reset();
    for (const { tag } of sent) out.push({ kind: 'lost', tag, outcome: 'unknown' });
    for (const { tag } of unsent) out.push({ kind: 'lost', tag, outcome: 'not-applied' });
  }
}

export interface AnsweringChannelOptions {
  /** Maximum payload size of a request or response. Default 16 MiB. */
  readonly payloadMaxBytes?: number;
  /** `as-asked` sends responses in request order. `as-ready` sends each immediately. Default `as-asked`. */
  readonly order?: 'as-asked' | 'as-ready';
  /** Number of pending requests at which `isCongested` becomes true. Default 1,024. */
  readonly unansweredMax?: number;
}

export type AnsweringEffect =
  /** Pass `request` to `answer` together with the response. */
  | { readonly kind: 'request'; readonly request: UnansweredRequest; readonly payload: Uint8Array }
  | { readonly kind: 'broken'; readonly why: string };

export interface UnansweredRequest {
  readonly id: number;
  /** The request's arrival index, from 0. */
  readonly place: number;
}

/** The server side of a single-socket channel. */
export class AnsweringChannel {
  readonly #writer = new FrameWriter();
  readonly #reader: FrameReader;
  readonly #payloadMax: number;
  readonly #inOrder: boolean;
  readonly #unansweredMax: number;
  /** Responses that are waiting for earlier ones, by arrival index. */
  readonly #ready = new Map<number, { readonly id: number; readonly payload: Uint8Array }>();
  #arrived = 0;
  #answered = 0;
  /** The arrival index of the next response to send. */
  #next = 0;
  #isBroken = false;

  constructor(options: AnsweringChannelOptions = {}) {
    this.#payloadMax = options.payloadMaxBytes ?? PAYLOAD_MAX_BYTES;
    this.#reader = new FrameReader(this.#payloadMax);
    this.#inOrder = options.order !== 'as-ready';
    this.#unansweredMax = options.unansweredMax ?? 1_024;
    assert(this.#unansweredMax >= 1, `unansweredMax must be >= 1, not ${options.unansweredMax}`);
  }

  /** Number of requests whose responses have not been queued for sending. */
  get unanswered(): number {
    return this.#arrived - (this.#inOrder ? this.#next : this.#answered);
  }

  /** Whether the caller should pause reading from the connection. Data passed to `receive` is still processed. */
  get isCongested(): boolean {
    return this.unanswered >= this.#unansweredMax;
  }

  receive(chunk: Uint8Array, out: AnsweringEffect[]): void {
    if (this.#isBroken) return;
    try {
      this.#reader.read(chunk, (id, payload) => {
        out.push({ kind: 'request', request: { id, place: this.#arrived }, payload });
        this.#arrived += 1;
      });
    } catch (error) {
      if (!(error instanceof FrameError)) throw error;
      this.#isBroken = true;
      out.push({ kind: 'broken', why: error.message });
    }
  }

  /**
   * Responds to a request. Call it once per request, in any order. Throws if the payload is too large, because the peer
   * would close the connection.
   */
  answer({ id, place }: UnansweredRequest, payload: Uint8Array): void {
    assert(
      payload.length <= this.#payloadMax,
      `a response of ${payload.length} bytes exceeds the limit of ${this.#payloadMax}`,
    );
    this.#answered += 1;
    assert(this.#answered <= this.#arrived, 'a request can be answered only once');
    if (!this.#inOrder) {
      this.#writer.add(id, payload);
      return;
    }
    assert(place >= this.#next && !this.#ready.has(place), `request number ${place} has already been answered`);
    if (place !== this.#next) {
      this.#ready.set(place, { id, payload });
      return;
    }
    this.#writer.add(id, payload);
    this.#next += 1;
    for (let ready = this.#ready.get(this.#next); ready !== undefined; ready = this.#ready.get(this.#next)) {
      this.#ready.delete(this.#next);
      this.#writer.add(ready.id, ready.payload);
      this.#next += 1;
    }
  }

  /** Returns the bytes to write. Call it once per event-loop turn. */
  flush(): Uint8Array | undefined {
    return this.#writer.take();
  }
}
