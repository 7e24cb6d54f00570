import { type ByteReader, ByteWriter, offAbort, onAbort, withoutStack } from '@quorate/patterns/base';
import { readWatchMessage, writeWatchRequest } from '../protocol/codec/watches.ts';
import { compareBytes } from '../protocol/compare-bytes.ts';
import { CompactedError, CoreError } from '../protocol/errors.ts';
import { readFailure } from '../protocol/failures.ts';
import { Operation, Status } from '../protocol/operations.ts';
import type { WatchEvent, WatchMessage, WatchRequest } from '../protocol/requests.ts';
import { abortError, validateSignal } from '../protocol/waiting-list.ts';
import { atLeast, oneOf, wholeNumber } from './arguments.ts';
import type { Stream } from './calls/stream-table.ts';
import { type Keys, toRange } from './keys.ts';

/** Options for `Client.watch`. */
export interface WatchOptions {
  /**
   * The first revision to deliver, which may be in the past. Default: changes made after this call.
   *
   * With the default, changes by other clients can be missed until the watch has started. Await `started` to be sure.
   */
  readonly fromRevision?: number;
  /**
   * Includes each key's previous version in its event. The watch fails with `compacted` if that version has been
   * compacted. Default `false`.
   */
  readonly previous?: boolean;
  /** Omits put events or delete events. */
  readonly without?: 'puts' | 'deletes';
  /** Also yields batches without events, which report the revision reached. Default `false`. */
  readonly progress?: boolean;
  /** Batches buffered for a slow reader before the server is asked to pause. Default 256. */
  readonly bufferedMax?: number;
  /** Ends the watch with an `aborted` error. */
  readonly signal?: AbortSignal | undefined;
}

/** The events of one or more consecutive revisions. A revision is never split across batches. */
export interface WatchBatch {
  /** All events up to and including this revision have been delivered. */
  readonly revision: number;
  /** The changes, in revision order. */
  readonly events: readonly WatchEvent[];
}

/** The operations that a watcher needs from its client. */
interface WatchChannel {
  post(operation: Operation): void;
  /** Reports that the start revision is now known. */
  began(): void;
  /** Restarts the watch after a backoff, on another server if possible. */
  restart(error?: CoreError): void;
  close(): void;
}

const KINDS = ['puts', 'deletes'] as const;

interface Reader {
  resolve(result: IteratorResult<WatchBatch, undefined>): void;
  reject(error: unknown): void;
}

/**
 * An async iterator over changes to keys.
 *
 * It resumes after reconnections and leader changes without losing or repeating events. If the history it needs has
 * been compacted, iteration throws {@link CompactedError}: read the current state, then watch from that revision.
 * `break` and {@link close} end the watch; aborting `signal` ends it with an `aborted` error.
 *
 * @example
 * const { kvs, revision } = await client.range({ prefix: 'services/' });
 * for await (const { events } of client.watch({ prefix: 'services/' }, { fromRevision: revision + 1 })) {
 *   for (const { type, kv } of events) console.log(type, toText(kv.key));
 * }
 */
export class Watcher implements AsyncIterableIterator<WatchBatch>, AsyncDisposable, Stream {
  /** The protocol operation that starts a watch. Used by the client, not by applications. */
  readonly operation: typeof Operation.watch = Operation.watch;
  /**
   * Resolves with the first revision that the watch covers, once a server has accepted it. Rejects if it fails before
   * that.
   */
  readonly started: Promise<number>;
  readonly #options: WatchOptions;
  readonly #range: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array };
  readonly #bufferedMax: number;
  readonly #channel: WatchChannel;
  #resolveStarted!: (revision: number) => void;
  #rejectStarted!: (error: CoreError) => void;
  /** The revision to resume from, or 0 until a server has reported the start revision. */
  #nextRevision: number;
  /** The highest revision that the cluster is known to have reached. */
  #seenRevision = 0;
  /** The events received so far of a revision that spans several messages. */
  #begun: (readonly WatchEvent[])[] = [];
  #buffered: WatchBatch[] = [];
  readonly #readers: Reader[] = [];
  #paused = false;
  /** Whether a progress request is unanswered. It is sent again when the watch starts or resumes. */
  #progressWanted = false;
  #failure: CoreError | undefined;
  #done = false;

  /** @internal */
  constructor(keys: Keys, options: WatchOptions, open: (watcher: Watcher) => WatchChannel) {
    this.#options = options;
    this.#range = toRange(keys);
    this.#nextRevision = wholeNumber('watch: fromRevision', options.fromRevision ?? 0, 0);
    if (options.without !== undefined && options.without !== null) oneOf('watch: without', options.without, KINDS);
    this.#expectSendable();
    this.#bufferedMax = atLeast('watch: bufferedMax', options.bufferedMax ?? 256, 0);
    const rejection = validateSignal(options.signal);
    if (rejection !== undefined) throw rejection;
    this.started = new Promise((resolve, reject) => {
      this.#resolveStarted = resolve;
      this.#rejectStarted = reject;
    });
    // Callers that only iterate get the error from the iterator.
    this.started.catch(() => {});
    this.#channel = open(this);
    if (options.signal?.aborted === true) this.handleEvent();
    else onAbort(options.signal, this);
  }

  /** Validates the request now, because it may be encoded much later, on any connection. */
  #expectSendable(): void {
    const { key, rangeEnd } = this.#range;
    if (key.length === 0) throw new CoreError('key-empty', 'watch: key is not provided');
    // A range end of one zero byte means no upper bound.
    const open = rangeEnd.length === 0 || (rangeEnd.length === 1 && rangeEnd[0] === 0);
    if (!open && compareBytes(key, rangeEnd) >= 0)
      throw invalidArgument('the key range is empty: its start must sort before its end');
    try {
      this.request(new ByteWriter(64));
    } catch (cause) {
      throw invalidArgument((cause as Error).message, cause);
    }
  }

  /** The revision that the watch would resume from. */
  get nextRevision(): number {
    return this.#nextRevision;
  }

  /** Whether the start revision is known. */
  get begun(): boolean {
    return this.#nextRevision !== 0;
  }

  /** The highest revision that a server has reported to this watch, or 0 before it started. */
  get seenRevision(): number {
    return this.#seenRevision;
  }

  /** Encodes the request that starts or resumes the watch. Called by the client, not by applications. */
  request(writer: ByteWriter): void {
    this.#paused = false;
    // The server resends a partly received revision from its start.
    this.#begun = [];
    const request: WatchRequest = {
      ...this.#range,
      startRevision: this.#nextRevision,
      prevKv: this.#options.previous ?? false,
      withoutPuts: this.#options.without === 'puts',
      withoutDeletes: this.#options.without === 'deletes',
    };
    writeWatchRequest(writer, request);
  }

  /** Handles a message from the server. Called by the client, not by applications. */
  item(status: number, reader: ByteReader): void {
    if (this.#done) return;
    if (status === Status.watch) return this.#message(readWatchMessage(reader));
    const { error } = readFailure(reader);
    if (error.retryable) this.#channel.restart(error);
    else this.#fail(error);
  }

  #message(message: WatchMessage): void {
    switch (message.kind) {
      case 'created':
        if (this.#nextRevision === 0) {
          this.#nextRevision = message.revision + 1;
          this.#channel.began();
        }
        this.#saw(message.revision);
        if (this.#progressWanted) this.#channel.post(Operation.watchProgress);
        return this.#resolveStarted(this.#nextRevision);
      case 'events':
        return this.#events(message);
      case 'progress':
        return this.#progress(message.revision);
      case 'canceled':
        if (message.compactRevision === undefined) return this.#channel.restart();
        return this.#fail(new CompactedError(this.#nextRevision, message.compactRevision));
    }
  }

  /** Handles a progress message. An explicit request is answered even if the revision has not advanced. */
  #progress(toldOf: number): void {
    const revision = Math.max(toldOf, this.#nextRevision - 1);
    const news = revision >= this.#nextRevision || this.#progressWanted;
    this.#progressWanted = false;
    if (news && this.#options.progress === true) this.#batch({ revision, events: [] });
    else this.#nextRevision = revision + 1;
  }

  /** Handles events, and reassembles a revision that spans several messages. */
  #events({ revision, events }: WatchBatch): void {
    this.#saw(revision);
    const last = events.at(-1) ?? this.#begun.at(-1)?.at(-1);
    if ((last?.kv.modRevision ?? 0) > revision) return void this.#begun.push(events);
    const all = this.#begun.length === 0 ? events : ([] as WatchEvent[]).concat(...this.#begun.splice(0), events);
    this.#batch({ revision, events: all });
  }

  #saw(revision: number): void {
    if (revision > this.#seenRevision) this.#seenRevision = revision;
  }

  #batch({ revision, events }: WatchBatch): void {
    this.#nextRevision = revision + 1;
    const batch = { revision, events };
    const reader = this.#readers.shift();
    if (reader !== undefined) return reader.resolve({ value: batch, done: false });
    this.#buffered.push(batch);
    if (this.#buffered.length >= this.#bufferedMax && !this.#paused) {
      this.#paused = true;
      this.#channel.post(Operation.watchPause);
    }
  }

  /** Requests a batch that reports the revision reached. Requires the `progress` option. */
  requestProgress(): void {
    this.#progressWanted = true;
    this.#channel.post(Operation.watchProgress);
  }

  /** Resolves with the next batch of events. */
  next(): Promise<IteratorResult<WatchBatch, undefined>> {
    const batch = this.#buffered.shift();
    if (batch !== undefined) {
      if (this.#paused && this.#buffered.length <= this.#bufferedMax / 2) {
        this.#paused = false;
        this.#channel.post(Operation.watchResume);
      }
      return Promise.resolve({ value: batch, done: false });
    }
    if (this.#failure !== undefined) {
      const failure = this.#failure;
      this.#failure = undefined;
      return Promise.reject(failure);
    }
    if (this.#done) return Promise.resolve({ value: undefined, done: true });
    return new Promise((resolve, reject) => this.#readers.push({ resolve, reject }));
  }

  /** Closes the watch. `break` in a `for await` loop calls this. */
  async return(): Promise<IteratorResult<WatchBatch, undefined>> {
    this.close();
    return { value: undefined, done: true };
  }

  /** Returns the watcher itself. */
  [Symbol.asyncIterator](): this {
    return this;
  }

  /** Handles the abort of `signal`. Called by the client, not by applications. */
  handleEvent(): void {
    this.#fail(abortError('watch', this.#options.signal, 'not-applied'));
  }

  /** Ends the watch and drops buffered batches. Idempotent. */
  close(): void {
    this.#buffered = [];
    this.#end();
    for (const reader of this.#readers.splice(0)) reader.resolve({ value: undefined, done: true });
  }

  /** Calls {@link close}. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }

  /** Ends the watch with an error, which the reader gets after the buffered batches. */
  #fail(error: CoreError): void {
    if (this.#done) return;
    this.#end(error);
    const [first, ...others] = this.#readers.splice(0);
    if (first === undefined) this.#failure = error;
    else first.reject(error);
    for (const reader of others) reader.resolve({ value: undefined, done: true });
  }

  #end(error?: CoreError): void {
    if (this.#done) return;
    this.#done = true;
    offAbort(this.#options.signal, this);
    this.#rejectStarted(error ?? withoutStack(() => new CoreError('aborted', 'the watch was closed')));
    this.#channel.close();
  }

  /**
   * Ends the watch with an error when the client closes or no server accepts the watch. Called by the client, not by
   * applications.
   */
  stop(error: CoreError): void {
    this.#fail(error);
  }
}

function invalidArgument(why: string, cause?: unknown): CoreError {
  return new CoreError('invalid-request', `watch: ${why}`, { cause });
}
