import type { Core, CoreError, WatchMessage, WatchRequest } from '@quorate/cluster/core';
import type { Method, ServerStream, StreamListener, StreamMethod } from '../grpc/method.ts';
import type { ResponseHeader } from '../messages/kv.ts';
import * as pb from '../messages/watch.ts';
import { every, runInSlices } from '../timers.ts';
import { asStatusText } from '../translate/errors.ts';
import type { Headers } from './call-support.ts';
import { EventResponses, WatchResponseType } from './event-responses.ts';
import { isEmptyRange, type ProgressRound, toCoreWatch, Watcher } from './watcher.ts';

interface WatchOptions {
  /**
   * The interval between progress notifications to an idle watcher that requested them. Default: 10 minutes. Up to 10%
   * of jitter is subtracted.
   */
  readonly progressIntervalMs?: number;
}

const PROGRESS_INTERVAL_MS = 600_000;
/** The maximum number of watchers per stream. */
const WATCHERS_MAX = 100_000;

/** etcd's Watch service. */
export function watchService(core: Core, headers: Headers, options: WatchOptions = {}): [path: string, Method][] {
  const responses = new EventResponses(headers);
  const progressIntervalMs = options.progressIntervalMs ?? PROGRESS_INTERVAL_MS;
  const watch: StreamMethod<pb.WatchRequest, pb.WatchResponse> = {
    kind: 'stream',
    request: pb.WatchRequest,
    response: WatchResponseType,
    open: (stream) => new WatchStream(core, headers, responses, stream, progressIntervalMs),
  };
  return [['/etcdserverpb.Watch/Watch', watch]];
}

/** Manages the watchers of one stream. Watch ids are unique within the stream. */
class WatchStream implements StreamListener<pb.WatchRequest> {
  readonly #core: Core;
  readonly #headers: Headers;
  readonly #responses: EventResponses;
  readonly #stream: ServerStream<pb.WatchResponse>;
  readonly #watchers = new Map<number, Watcher>();
  /** Ids of watchers that were ended by compaction. As in etcd, they are not reused until the client cancels them. */
  readonly #retired = new Set<number>();
  readonly #ticker: NodeJS.Timeout;
  #nextId = 0;
  #paused = false;
  /** A large batch that is being sent in slices, and everything to send after it. The watchers are paused meanwhile. */
  #backlog: (pb.WatchResponse | Generator<undefined, void>)[] = [];
  #onDrained: (() => void) | undefined;
  #closed = false;

  constructor(
    core: Core,
    headers: Headers,
    responses: EventResponses,
    stream: ServerStream<pb.WatchResponse>,
    progressIntervalMs: number,
  ) {
    this.#core = core;
    this.#headers = headers;
    this.#responses = responses;
    this.#stream = stream;
    // Add jitter, so that many streams do not send notifications at the same moment.
    this.#ticker = every(progressIntervalMs * (1 - Math.random() / 10), () => this.#tick());
  }

  message(request: pb.WatchRequest): void {
    if (request.createRequest !== undefined) this.#create(request.createRequest);
    else if (request.cancelRequest !== undefined) this.#cancel(request.cancelRequest.watchId);
    else if (request.progressRequest !== undefined) this.#progress();
  }

  #create(request: pb.WatchCreateRequest): void {
    const watch = toCoreWatch(request);
    const objection = this.#objectionTo(watch);
    // Fail the whole stream on a transient error: clients reopen a failed stream, but do not retry a canceled watcher.
    if (objection?.retryable === true) return this.#stream.fail(objection);
    if (objection !== undefined) return this.#refuse(asStatusText(objection));
    if (isEmptyRange(watch)) return this.#refuse('mvcc: watcher range is empty');
    if (this.#watchers.size + this.#retired.size >= WATCHERS_MAX)
      return this.#refuse(`more than ${WATCHERS_MAX} watchers on one stream`);
    if (!Number.isSafeInteger(request.watchId)) return this.#refuse('mvcc: watch ids are at most 2^53 - 1 here');
    const id = request.watchId === 0 ? this.#freeId() : request.watchId;
    if (this.#isTaken(id)) return this.#refuse('mvcc: duplicate watch ID provided on the WatchStream');
    const watcher = new Watcher(this.#core, watch, {
      id,
      fragment: request.fragment,
      progressNotify: request.progressNotify,
      deliver: this.#deliver,
    });
    this.#watchers.set(id, watcher);
    if (this.#paused) watcher.pause();
    // Confirm now instead of waiting for the core, because clients match confirmations to requests by their order.
    this.#send(this.#headers.now(), { watchId: id, created: true });
  }

  #objectionTo(watch: WatchRequest): CoreError | undefined {
    const objection = this.#core.users?.objectionToReading(watch);
    if (objection !== undefined && !objection.retryable) this.#stream.refused?.(watch, objection);
    return objection;
  }

  #freeId(): number {
    while (this.#isTaken(this.#nextId)) this.#nextId += 1;
    return this.#nextId++;
  }

  #isTaken(id: number): boolean {
    return this.#watchers.has(id) || this.#retired.has(id);
  }

  /** Rejects a watch as etcd does: with one response that is both `created` and `canceled`, and has the id -1. */
  #refuse(cancelReason: string): void {
    this.#send(this.#headers.now(), { watchId: -1, created: true, canceled: true, cancelReason });
  }

  #cancel(id: number): void {
    const watcher = this.#watchers.get(id);
    if (watcher !== undefined) this.#remove(watcher);
    else if (!this.#retired.delete(id)) return;
    this.#send(this.#headers.now(), { watchId: id, canceled: true });
  }

  #remove(watcher: Watcher): void {
    this.#watchers.delete(watcher.id);
    watcher.dispose();
    for (const round of watcher.abandon()) this.#arrived(round, watcher, round.revision);
  }

  readonly #deliver = (watcher: Watcher, message: WatchMessage): void => {
    // Drop messages that were in flight when the watcher was canceled.
    if (this.#watchers.get(watcher.id) !== watcher) return;
    switch (message.kind) {
      case 'created':
        return;
      case 'events':
        watcher.active = true;
        if (this.#backlog.length > 0 || this.#responses.isLarge(message)) {
          return this.#enqueue(this.#sendEvents(watcher, message));
        }
        for (const response of this.#responses.of(message, watcher.fragment)) {
          response.watchId = watcher.id;
          this.#stream.send(response);
        }
        this.#throttle();
        return;
      case 'progress':
        this.#progressed(watcher, message.revision);
        return;
      case 'canceled':
        this.#canceled(watcher, message.revision, message.compactRevision, message.reason);
    }
  };

  #canceled(watcher: Watcher, revision: number, compactRevision: number | undefined, reason: string): void {
    this.#remove(watcher);
    // The core may have canceled the watcher because a permission was revoked.
    const objection = this.#objectionTo(watcher.request);
    if (objection?.retryable === true) return this.#stream.fail(objection);
    // For a compacted start revision, etcd sends only the compact revision and no reason.
    if (compactRevision === undefined) {
      this.#send(this.#headers.at(revision), { watchId: watcher.id, canceled: true, cancelReason: reason });
    } else {
      this.#retired.add(watcher.id);
      this.#send(this.#headers.at(0), { watchId: watcher.id, canceled: true, compactRevision });
    }
  }

  /**
   * Handles a progress request. The response covers the whole stream, so it waits until every watcher has caught up.
   * Otherwise the client would assume that a lagging watcher had seen the reported revision.
   */
  #progress(): void {
    const round: ProgressRound = {
      kind: 'round',
      waiting: new Set(this.#watchers.values()),
      revision: Number.POSITIVE_INFINITY,
    };
    if (round.waiting.size === 0) this.#send(this.#headers.now(), { watchId: -1 });
    for (const watcher of this.#watchers.values()) watcher.requestProgress(round);
  }

  #progressed(watcher: Watcher, revision: number): void {
    for (const purpose of watcher.takePurposes()) {
      if (purpose.kind === 'round') this.#arrived(purpose, watcher, revision);
      else if (!watcher.active) this.#send(this.#headers.at(revision), { watchId: watcher.id });
    }
  }

  #arrived(round: ProgressRound, watcher: Watcher, revision: number): void {
    round.revision = Math.min(round.revision, revision);
    if (!round.waiting.delete(watcher) || round.waiting.size > 0) return;
    const header = Number.isFinite(round.revision) ? this.#headers.at(round.revision) : this.#headers.now();
    this.#send(header, { watchId: -1 });
  }

  #tick(): void {
    for (const watcher of this.#watchers.values()) {
      if (watcher.progressNotify && !watcher.active) watcher.requestProgress({ kind: 'notice' });
      watcher.active = false;
    }
  }

  #send(header: ResponseHeader, what: Partial<pb.WatchResponse>): void {
    const response = { ...BLANK, ...what, header };
    if (this.#backlog.length > 0) return this.#enqueue(response);
    this.#stream.send(response);
    this.#throttle();
  }

  *#sendEvents({ id, fragment }: Watcher, message: WatchMessage & { kind: 'events' }): Generator<undefined, void> {
    const stream = this.#stream;
    for (const response of yield* this.#responses.inSlices(message, id, fragment)) {
      if (stream.sendInSlices === undefined) stream.send(response);
      else yield* stream.sendInSlices(response);
    }
  }

  #enqueue(item: pb.WatchResponse | Generator<undefined, void>): void {
    this.#backlog.push(item);
    this.#throttle();
    if (this.#backlog.length === 1) this.#sendBacklog().catch((error: unknown) => this.#stream.fail(error));
  }

  async #sendBacklog(): Promise<void> {
    for (const item of this.#backlog) {
      // Many watchers of one stream can share a large batch, so encode their responses only as fast as they are read.
      while (this.#stream.congested && !this.#closed) {
        await new Promise<void>((resolve) => {
          this.#onDrained = resolve;
        });
      }
      if (this.#closed) return;
      if ('next' in item) await runInSlices(item, () => !this.#closed);
      else this.#stream.send(item);
    }
    this.#backlog = [];
    if (!this.#stream.congested) this.drained();
  }

  /**
   * Applies backpressure. If the client is not keeping up, pauses all watchers and incoming requests until the stream
   * drains.
   */
  #throttle(): void {
    if (this.#paused || (!this.#stream.congested && this.#backlog.length === 0)) return;
    this.#paused = true;
    this.#stream.hold();
    for (const watcher of this.#watchers.values()) watcher.pause();
  }

  drained(): void {
    this.#onDrained?.();
    if (!this.#paused || this.#backlog.length > 0) return;
    this.#paused = false;
    this.#stream.release();
    for (const watcher of this.#watchers.values()) watcher.resume();
  }

  /** The client has finished sending requests, but its watchers stay active. */
  ended(): void {}

  closed(): void {
    this.#closed = true;
    this.#onDrained?.();
    clearInterval(this.#ticker);
    for (const watcher of this.#watchers.values()) watcher.dispose();
    this.#watchers.clear();
  }
}

const BLANK: pb.WatchResponse = pb.WatchResponse.create();
