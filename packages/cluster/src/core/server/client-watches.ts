import type { ByteReader } from '@quorate/patterns/base';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import { readWatchRequest } from '../../protocol/codec/watches.ts';
import { forKeys } from '../../protocol/denials.ts';
import type { CoreError } from '../../protocol/errors.ts';
import { coreError } from '../../protocol/messages.ts';
import { Operation } from '../../protocol/operations.ts';
import type { WatchMessage, WatchRequest } from '../../protocol/requests.ts';
import type { WatchHandle } from '../core.ts';
import type { CoreBackend } from '../service/core-backend.ts';
import type { CheckedCore } from '../users/checked-core.ts';
import type { WatchEncoder } from './watch-encoder.ts';
import { partsOf } from './watch-parts.ts';

/** Maximum number of watches per connection. */
const CONNECTION_WATCHES_MAX = 65_536;

interface WatchSink {
  /** Sends a watch message. Returns false if the client is not keeping up. */
  message(id: number, encoded: Uint8Array): boolean;
  failed(id: number, error: CoreError, leader: NodeId | undefined): void;
  over(id: number): void;
}

/** A watch runs only while it is neither paused by the client nor held back by a congested socket. */
interface Watch {
  handle: WatchHandle | undefined;
  pausedByClient: boolean;
  /** Whether the watch has failed or the client has ended it, so that its queued messages are dropped. */
  isAbandoned: boolean;
}

/** The watches of one connection. */
export class ClientWatches {
  readonly #backend: CoreBackend;
  /** Returns the core for the connection's current user. */
  readonly #core: () => CheckedCore;
  readonly #encoder: WatchEncoder;
  readonly #sink: WatchSink;
  readonly #watches: Map<number, Watch> = new Map();
  /** Whether the socket's write buffer is full. */
  #congested = false;
  /** A message that is being sent in parts, and all messages after it. All watches are paused meanwhile. */
  #backlog: { readonly id: number; readonly watch: Watch; readonly parts: Iterator<WatchMessage> }[] = [];
  #isSending = false;
  #isHeld = false;

  constructor(backend: CoreBackend, core: () => CheckedCore, encoder: WatchEncoder, sink: WatchSink) {
    this.#backend = backend;
    this.#core = core;
    this.#encoder = encoder;
    this.#sink = sink;
  }

  serves(operation: number): boolean {
    return operation >= Operation.watch && operation <= Operation.watchResume;
  }

  /** Throws `BytesError` on a malformed body. */
  serve(id: number, operation: number, body: ByteReader): void {
    if (operation === Operation.watch) return this.#begin(id, { ...readWatchRequest(body), requirePrevKv: true });
    const watch = this.#watches.get(id);
    // The watch has just ended, and the client does not know yet.
    if (watch === undefined) return;
    switch (operation) {
      case Operation.unwatch:
        return this.#end(id, watch);
      case Operation.watchProgress:
        return watch.handle?.requestProgress();
      case Operation.watchPause:
        watch.pausedByClient = true;
        return watch.handle?.pause();
      default:
        watch.pausedByClient = false;
        if (!this.#isHeld) watch.handle?.resume();
    }
  }

  #begin(id: number, request: WatchRequest): void {
    if (this.#watches.has(id)) return;
    if (this.#watches.size >= CONNECTION_WATCHES_MAX) return this.#refuse(id, coreError('too-many-requests'));
    const watch: Watch = { handle: undefined, pausedByClient: false, isAbandoned: false };
    this.#watches.set(id, watch);
    if ((request.startRevision ?? 0) !== 0) return this.#start(id, watch, request);
    // A watch "from now" needs a read barrier, because this node may be behind what the client has seen. A confirmed
    // leader starts from its revision before the barrier, so that writes made during it are not missed.
    const { reads, view } = this.#backend;
    if (view.leader === undefined) return this.#refuse(id, coreError('no-leader'));
    const { settled } = reads;
    const { revision } = this.#backend;
    const { term } = view;
    const refused = reads.add({
      ready: (error) => {
        if (this.#watches.get(id) !== watch) return;
        if (error !== undefined) return this.#refuse(id, error);
        const stillLeads = settled && view.leads && view.term === term;
        this.#startAfter(id, watch, request, stillLeads ? revision : this.#backend.revision);
      },
    });
    if (refused !== undefined) this.#refuse(id, refused);
  }

  /** Starts after `revision`, and reports that revision in `created`, because the client resumes from it. */
  #startAfter(id: number, watch: Watch, request: WatchRequest, revision: number): void {
    this.#start(id, watch, { ...request, startRevision: revision + 1 }, { kind: 'created', revision });
  }

  #start(id: number, watch: Watch, request: WatchRequest, created?: WatchMessage): void {
    const core = this.#core();
    const refused = core.access.toReading(request);
    if (refused !== undefined) return this.#refuse(id, forKeys(refused, 'reads', [request]));
    watch.handle = core.watch(request, (message) => {
      if (message.kind === 'canceled') {
        const rejection = core.access.toReading(request);
        if (rejection !== undefined) return this.#refuse(id, forKeys(rejection, 'reads', [request]));
        this.#watches.delete(id);
        this.#sink.over(id);
      }
      this.#deliver(id, watch, message.kind === 'created' ? (created ?? message) : message);
    });
    if (this.#isHeld || watch.pausedByClient) watch.handle.pause();
  }

  #deliver(id: number, watch: Watch, message: WatchMessage): void {
    if (this.#backlog.length === 0 && !this.#encoder.needsParts(message)) return this.#send(id, message);
    this.#backlog.push({ id, watch, parts: partsOf(message) });
    this.#regulate();
  }

  #send(id: number, message: WatchMessage): void {
    if (!this.#sink.message(id, this.#encoder.encode(message))) this.pauseAll();
  }

  /** Sends the backlog until the socket is congested, and yields after each part with events. */
  *#sendBacklog(): Generator<undefined, void> {
    let sent = 0;
    for (const backlog = this.#backlog; sent < backlog.length && !this.#congested;) {
      const { id, watch, parts } = backlog[sent]!;
      const part = watch.isAbandoned ? undefined : parts.next();
      if (part === undefined || part.done === true) sent += 1;
      else {
        this.#send(id, part.value);
        if (part.value.kind === 'events') yield undefined;
      }
    }
    this.#backlog.splice(0, sent);
  }

  /** Holds the watches back while the socket is congested or there is a backlog, and sends the backlog if it can. */
  #regulate(): void {
    const hasBacklog = this.#backlog.length > 0;
    if (this.#isHeld !== (this.#congested || hasBacklog)) {
      this.#isHeld = !this.#isHeld;
      for (const { handle, pausedByClient } of this.#watches.values()) {
        if (this.#isHeld) handle?.pause();
        else if (!pausedByClient) handle?.resume();
      }
    }
    if (!hasBacklog || this.#congested || this.#isSending) return;
    this.#isSending = true;
    const sent = (): void => {
      this.#isSending = false;
      this.#regulate();
    };
    this.#backend.slices.run(this.#sendBacklog(), () => this.#backlog.length > 0, sent);
  }

  /** Ends a watch with an error. The client may retry it later or on another server. */
  #refuse(id: number, error: CoreError): void {
    const watch = this.#watches.get(id);
    if (watch !== undefined) this.#end(id, watch);
    this.#sink.failed(id, error, this.#backend.view.leader);
  }

  #end(id: number, watch: Watch): void {
    this.#watches.delete(id);
    watch.isAbandoned = true;
    watch.handle?.[Symbol.dispose]();
  }

  pauseAll(): void {
    this.#congested = true;
    this.#regulate();
  }

  resumeAll(): void {
    this.#congested = false;
    this.#regulate();
  }

  /** Sends each watch a progress message once it has caught up. */
  tellProgress(): void {
    for (const watch of this.#watches.values()) watch.handle?.requestProgress();
  }

  /** Ends all watches with an error. The client may resume them on another server. */
  end(error: CoreError): void {
    for (const id of [...this.#watches.keys()]) this.#refuse(id, error);
  }

  close(): void {
    for (const watch of this.#watches.values()) watch.handle?.[Symbol.dispose]();
    this.#watches.clear();
    this.#backlog = [];
  }
}
