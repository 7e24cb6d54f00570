import { type ClientStream, WATCH } from '../../../../bench/etcd-client/index.ts';
import { normal, type Outcome } from './normal.fixture.ts';
import type { Side } from './pair.fixture.ts';

type RequestOf<M> = M extends { readonly request: { create(): infer Q } } ? Q : never;
type Request = RequestOf<typeof WATCH>;
type Creation = NonNullable<Request['createRequest']>;
type WatchResponse = ReturnType<typeof WATCH.response.create>;

const TIMEOUT_MS = 1000;

interface Stream {
  readonly calls: ClientStream<Request>;
  /** The responses to requests, in order. */
  readonly answers: WatchResponse[];
  /** The events received, by watch id. */
  readonly received: Map<number, unknown[]>;
  readonly live: Set<number>;
  /** Watches whose cancellation has been requested but not confirmed. */
  readonly canceling: Set<number>;
  end: unknown;
}

/** The watches on one server, with one stream per user. */
export class Watching {
  readonly #side: Side;
  readonly #streams = new Map<string, Stream>();
  /** Watches that ended because their user lost permission. */
  readonly revoked: { readonly as: string; readonly watchId: number }[] = [];
  #wake: (() => void)[] = [];

  constructor(side: Side) {
    this.#side = side;
  }

  #stream(as: string): Stream {
    const known = this.#streams.get(as);
    if (known !== undefined && known.end === undefined) return known;
    const calls = this.#side.client.stream(
      WATCH,
      {
        message: (response) => this.#hear(as, stream, response),
        ended: (error) => {
          stream.end = { code: error?.code, message: error?.message };
          this.#notify();
        },
      },
      this.#side.callAs(as),
    );
    const stream: Stream = {
      calls,
      answers: [],
      received: new Map(),
      live: new Set(),
      canceling: new Set(),
      end: undefined,
    };
    this.#streams.set(as, stream);
    return stream;
  }

  #hear(as: string, stream: Stream, response: WatchResponse): void {
    const { watchId, events, created, canceled, cancelReason } = response;
    const isProgress = !created && !canceled && events.length === 0;
    if (created || isProgress || (canceled && stream.canceling.delete(watchId))) {
      stream.answers.push(response);
    } else {
      const lines = stream.received.get(watchId) ?? [];
      stream.received.set(watchId, lines);
      if (/permission denied|invalid auth token/.test(cancelReason)) this.revoked.push({ as, watchId });
      if (canceled) lines.push(normal(response));
      // The grouping of events into responses depends on timing.
      for (const event of events) lines.push(normal(event));
    }
    if (created && !canceled) stream.live.add(watchId);
    if (canceled) stream.live.delete(watchId);
    this.#notify();
  }

  #notify(): void {
    for (const wake of this.#wake.splice(0)) wake();
  }

  /** Resolves at the next message, or after 50 ms. */
  next(): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, 50);
      this.#wake.push(() => {
        clearTimeout(timer);
        resolve();
      });
    });
  }

  async #answer(stream: Stream, before: number): Promise<Outcome> {
    const deadline = performance.now() + TIMEOUT_MS;
    while (stream.answers.length === before && stream.end === undefined && performance.now() < deadline)
      await this.next();
    const answer = stream.answers[before];
    return { shown: answer === undefined ? (stream.end ?? 'nothing') : normal(answer), answer };
  }

  create(as: string, request: Creation): Promise<Outcome> {
    const stream = this.#stream(as);
    const before = stream.answers.length;
    stream.calls.send({ ...WATCH.request.create(), createRequest: request });
    return this.#answer(stream, before);
  }

  async cancel(as: string, watchId: number): Promise<Outcome> {
    const stream = this.#stream(as);
    const before = stream.answers.length;
    // Canceling an unknown watch gets no response.
    const isThere = stream.live.has(watchId);
    if (isThere) stream.canceling.add(watchId);
    stream.calls.send({ ...WATCH.request.create(), cancelRequest: { watchId } });
    return isThere ? await this.#answer(stream, before) : { shown: 'no such watch' };
  }

  progress(as: string): Promise<Outcome> {
    const stream = this.#stream(as);
    const before = stream.answers.length;
    stream.calls.send({ ...WATCH.request.create(), progressRequest: {} });
    return this.#answer(stream, before);
  }

  get received(): unknown {
    return Object.fromEntries(
      Array.from(this.#streams, ([as, { received, answers, end }]) => [
        as,
        { received: Object.fromEntries([...received].sort(([a], [b]) => a - b)), answers: answers.length, end },
      ]),
    );
  }

  /** Waits until both servers have delivered the same events, or the timeout passes. */
  async waitUntilEqual(other: Watching): Promise<void> {
    const deadline = performance.now() + TIMEOUT_MS;
    while (JSON.stringify(this.received) !== JSON.stringify(other.received) && performance.now() < deadline) {
      await Promise.race([this.next(), other.next()]);
    }
  }

  /** Cancels a watch and removes it from the recorded results. */
  async forget(as: string, watchId: number): Promise<void> {
    const stream = this.#streams.get(as);
    if (stream?.live.has(watchId) === true) {
      await this.cancel(as, watchId);
      stream.answers.pop();
    }
    stream?.received.delete(watchId);
  }

  close(): void {
    for (const { calls } of this.#streams.values()) calls.cancel();
  }
}
