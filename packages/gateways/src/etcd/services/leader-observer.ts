import type { Core, KeyValue, WatchHandle, WatchMessage, WatchRequest } from '@quorate/cluster/core';
import type { ServerStream, StreamListener } from '../grpc/method.ts';
import type { LeaderRequest, LeaderResponse } from '../messages/election.ts';
import type { Headers } from './call-support.ts';
import { LockQueue } from './lock-queue.ts';

/** Implements `Election.Observe`: sends the leader's key whenever the leader or its proclaimed value changes. */
export class LeaderObserver implements StreamListener<LeaderRequest> {
  readonly #core: Core;
  readonly #headers: Headers;
  readonly #stream: ServerStream<LeaderResponse>;
  #queue: LockQueue | undefined;
  #watch: WatchHandle | undefined;
  #closed = false;

  constructor(core: Core, headers: Headers, stream: ServerStream<LeaderResponse>) {
    this.#core = core;
    this.#headers = headers;
    this.#stream = stream;
  }

  message({ name }: LeaderRequest): void {
    if (this.#queue !== undefined) return;
    this.#queue = new LockQueue(this.#core, Uint8Array.from(name));
    this.#read();
  }

  #read(): void {
    this.#queue!.first().then(
      ({ entries: [leader], revision }) => {
        if (this.#closed) return;
        if (leader !== undefined) this.#sendLeader(leader, revision);
        const startRevision = revision + 1;
        // Without a leader, watch for the first candidate. With one, only the leader's key matters.
        if (leader === undefined) this.#follow({ ...this.#queue!.range, startRevision, withoutDeletes: true });
        else this.#follow({ key: leader.key, startRevision });
      },
      (error: unknown) => this.#stream.fail(error),
    );
  }

  #follow(request: WatchRequest): void {
    const hasLeader = request.rangeEnd === undefined;
    this.#watch = this.#core.watch(request, (message) => this.#onMessage(message, hasLeader));
    if (this.#stream.congested) this.#watch.pause();
  }

  #onMessage(message: WatchMessage, hasLeader: boolean): void {
    if (message.kind === 'created' || message.kind === 'progress') return;
    if (message.kind === 'events' && hasLeader) {
      const isStillLeader = message.events.every(({ type, kv }) => {
        if (type === 'put') this.#sendLeader(kv, message.revision);
        return type === 'put';
      });
      if (isStillLeader) return;
    }
    this.#watch?.[Symbol.dispose]();
    this.#watch = undefined;
    this.#read();
  }

  #sendLeader(kv: KeyValue, revision: number): void {
    this.#stream.send({ header: this.#headers.at(revision), kv });
    if (this.#stream.congested) this.#watch?.pause();
  }

  /** The client has sent its only request. Keep sending leader changes. */
  ended(): void {}
  closed(): void {
    this.#closed = true;
    this.#watch?.[Symbol.dispose]();
  }
  drained(): void {
    this.#watch?.resume();
  }
}
