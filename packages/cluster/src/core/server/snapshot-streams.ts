import { coreError } from '../../protocol/messages.ts';

/** Maximum number of concurrent snapshot streams per connection. */
const STREAMS_MAX = 2;

const EMPTY: Uint8Array = new Uint8Array(0);

/** The snapshots that a client is downloading. It requests each chunk, which provides flow control. */
export class SnapshotStreams {
  readonly #streams: Map<number, AsyncIterator<Uint8Array>> = new Map();
  #next = 1;

  /** Opens a stream and returns its id. Throws `too-many-requests` beyond `STREAMS_MAX`. */
  open(chunks: AsyncIterable<Uint8Array>): number {
    if (this.#streams.size >= STREAMS_MAX) throw coreError('too-many-requests');
    const id = this.#next;
    this.#next += 1;
    this.#streams.set(id, chunks[Symbol.asyncIterator]());
    return id;
  }

  /** Resolves with the next chunk, or an empty one at the end. */
  async next(id: number): Promise<Uint8Array> {
    const stream = this.#streams.get(id);
    if (stream === undefined)
      throw coreError('invalid-request', { detail: `no snapshot stream with id ${id} is open on this connection` });
    for (;;) {
      const { value, done } = await stream.next().catch((error: unknown) => {
        // A failed generator would otherwise report a regular end next.
        this.#streams.delete(id);
        throw error;
      });
      if (done === true) {
        this.#streams.delete(id);
        return EMPTY;
      }
      if (value.length > 0) return value;
    }
  }

  end(id: number): void {
    const stream = this.#streams.get(id);
    this.#streams.delete(id);
    void stream?.return?.();
  }

  close(): void {
    for (const id of [...this.#streams.keys()]) this.end(id);
  }
}
