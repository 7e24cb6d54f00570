import type { ByteReader, ByteWriter } from '@quorate/patterns/base';
import { CoreError } from '../../protocol/errors.ts';
import { Operation } from '../../protocol/operations.ts';
import type { ServerLink } from '../connection/server-link.ts';

/** Maximum number of open watches per client. */
export const STREAMS_MAX = 65_536;
/** Distinguishes stream ids from call ids. */
const STREAM_BIT = 0x8000_0000;

/**
 * A subscription that receives messages until it is closed, and resumes on another connection if its own closes.
 */
export interface Stream {
  readonly operation: Operation;
  /** Whether the start position is known. Until then the stream follows the client's requests to other servers. */
  readonly begun: boolean;
  /** Writes the request that starts or resumes the stream. */
  request(writer: ByteWriter): void;
  item(status: number, reader: ByteReader): void;
  /** Ends the stream because no server will accept it. */
  stop(error: CoreError): void;
}

interface QueueEntry {
  readonly stream: Stream;
  /** The connection it is on, if any. */
  link: ServerLink | undefined;
  /** Its id on that connection, which is new each time it starts. */
  id: number;
  /**
   * The connection on which a server last ended it. That server may be partitioned, so the stream leaves it as soon as
   * other requests do.
   */
  endedOn?: ServerLink | undefined;
}

/** Tracks a client's streams and the connection that each is on. */
export class StreamTable {
  readonly #places: Map<Stream, QueueEntry> = new Map();
  /**
   * Active streams by id. A resumed stream gets a new id, so that late messages from its previous run on the same
   * connection are dropped.
   */
  readonly #begun: Map<number, QueueEntry> = new Map();
  #last = 0;

  get size(): number {
    return this.#places.size;
  }

  /** Registers a stream and starts it on `link`, if given. Throws `too-many-requests` beyond `STREAMS_MAX`. */
  add(stream: Stream, link: ServerLink | undefined): void {
    if (this.#places.size >= STREAMS_MAX) {
      const message = `watch: a client may have at most ${STREAMS_MAX} watches`;
      throw new CoreError('too-many-requests', message, { retryable: true });
    }
    const place: QueueEntry = { stream, link: undefined, id: 0 };
    this.#places.set(stream, place);
    if (link !== undefined) this.#begin(place, link);
  }

  /** Sends a control message for the stream, if it is on a connection. */
  post(stream: Stream, operation: Operation): void {
    const place = this.#places.get(stream);
    place?.link?.post(place.id, operation);
  }

  /** Removes the stream. Messages still in flight are dropped. */
  remove(stream: Stream): void {
    this.interrupted(stream);
    this.#places.delete(stream);
  }

  /** Marks a stream that its server ended, so that the next `resume` restarts it. Returns the connection it was on. */
  interrupted(stream: Stream): ServerLink | undefined {
    const place = this.#places.get(stream);
    if (place === undefined) return undefined;
    place.endedOn = place.link;
    this.#leave(place);
    return place.endedOn;
  }

  /** Delivers a message, unless the stream has moved or closed. */
  item(id: number, status: number, reader: ByteReader): void {
    this.#begun.get(id)?.stream.item(status, reader);
  }

  lost(link: ServerLink): void {
    for (const place of this.#begun.values()) if (place.link === link) this.#leave(place);
  }

  /** Ends every stream that has no connection. */
  refuse(error: CoreError): void {
    for (const { stream, link } of [...this.#places.values()]) if (link === undefined) stream.stop(error);
  }

  /** Starts on `link` every stream that is not running reliably on another connection. */
  resume(link: ServerLink): void {
    for (const place of this.#places.values()) {
      const isSettled = place.link !== undefined && place.link !== place.endedOn && place.stream.begun;
      if (place.link === link || isSettled) continue;
      place.link?.post(place.id, Operation.unwatch);
      this.#begin(place, link);
    }
  }

  /** The connections that carry streams, possibly with duplicates. */
  get links(): Iterable<ServerLink> {
    return [...this.#begun.values()].map(({ link }) => link!);
  }

  #begin(place: QueueEntry, link: ServerLink): void {
    this.#leave(place);
    place.link = link;
    place.id = this.#freeId();
    this.#begun.set(place.id, place);
    link.post(place.id, place.stream.operation, (writer) => place.stream.request(writer));
  }

  #leave(place: QueueEntry): void {
    this.#begun.delete(place.id);
    place.link = undefined;
  }

  #freeId(): number {
    do this.#last = (this.#last + 1) % STREAM_BIT;
    while (this.#begun.has(STREAM_BIT + this.#last));
    return STREAM_BIT + this.#last;
  }
}
