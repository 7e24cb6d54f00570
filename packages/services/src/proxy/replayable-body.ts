import type { Readable, Writable } from 'node:stream';

/**
 * A request body that is streamed, and can be sent again as long as no more than `limitBytes` of it have been read.
 * Between attempts the client's stream is paused.
 */
export class ReplayableBody {
  readonly #source: Readable;
  readonly #limitBytes: number;
  readonly #onProgress: () => void;
  /** What has been read so far. Undefined once that exceeds the limit. */
  #chunks: Buffer[] | undefined = [];
  #sizeBytes = 0;
  #sink: Writable | undefined;

  constructor(source: Readable, limitBytes: number, onProgress: () => void) {
    this.#source = source;
    this.#limitBytes = limitBytes;
    this.#onProgress = onProgress;
  }

  get isReplayable(): boolean {
    return this.#chunks !== undefined;
  }

  /** Writes the body from its start, and ends `sink`. */
  sendTo(sink: Writable): void {
    this.#sink = sink;
    for (const chunk of this.#chunks!) sink.write(chunk);
    if (this.#source.readableEnded) return void sink.end();
    this.#source.on('data', this.#record).pipe(sink);
    this.#source.resume();
  }

  /** Stops sending. */
  detach(): void {
    if (this.#sink !== undefined) this.#source.unpipe(this.#sink).off('data', this.#record).pause();
    this.#sink = undefined;
  }

  /** Discards the rest, so that the client's connection can carry another request. */
  discard(): void {
    this.detach();
    this.#chunks = undefined;
    this.#source.resume();
  }

  readonly #record = (chunk: Buffer): void => {
    this.#sizeBytes += chunk.length;
    if (this.#sizeBytes > this.#limitBytes) this.#chunks = undefined;
    this.#chunks?.push(chunk);
    this.#onProgress();
  };
}
