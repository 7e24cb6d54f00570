import type { ClientRequest, IncomingMessage } from 'node:http';
import { copyTrailers } from './headers.ts';

/**
 * A request body that is streamed, and can be sent again as long as no more than `limitBytes` of it have been read.
 * Between attempts the client's stream is paused.
 */
export class ReplayableBody {
  readonly #source: IncomingMessage;
  readonly #limitBytes: number;
  readonly #onProgress: () => void;
  /** What has been read so far. Undefined once that exceeds the limit. */
  #chunks: Buffer[] | undefined = [];
  #sizeBytes = 0;
  #sink: ClientRequest | undefined;
  #progressAt = 0;

  constructor(source: IncomingMessage, limitBytes: number, onProgress: () => void) {
    this.#source = source;
    this.#limitBytes = limitBytes;
    this.#onProgress = onProgress;
  }

  get isReplayable(): boolean {
    return this.#chunks !== undefined;
  }

  get hasBegun(): boolean {
    return this.#sizeBytes > 0;
  }

  /** The time for which the attempt has been waiting for the client. 0 while the instance is the slower one. */
  get stalledMs(): number {
    return this.#source.complete || this.#source.isPaused() ? 0 : performance.now() - this.#progressAt;
  }

  /** Writes the body from its start, and ends `sink`. */
  sendTo(sink: ClientRequest): void {
    this.#sink = sink;
    this.#progressAt = performance.now();
    for (const chunk of this.#chunks!) sink.write(chunk);
    if (this.#source.readableEnded) return this.#end();
    this.#source.on('data', this.#forward).on('end', this.#end).resume();
    // The headers go out with the first part of the body. If that is late, the instance may answer without it.
    setImmediate(() => this.#sink === sink && !this.hasBegun && !sink.writableEnded && sink.flushHeaders());
  }

  /** Stops sending. */
  detach(): void {
    if (this.#sink !== undefined) this.#source.off('data', this.#forward).off('end', this.#end).pause();
    this.#sink = undefined;
  }

  /** Discards the rest, so that the client's connection can carry another request. */
  discard(): void {
    this.detach();
    this.#chunks = undefined;
    this.#source.resume();
  }

  /** Waits for each write, because Node.js emits no `drain` once the response is complete. */
  readonly #forward = (chunk: Buffer): void => {
    const sink = this.#sink!;
    this.#sizeBytes += chunk.length;
    if (this.#sizeBytes > this.#limitBytes) this.#chunks = undefined;
    this.#chunks?.push(chunk);
    const hasRoom: boolean = sink.write(chunk, (error) => {
      if (hasRoom || error || this.#sink !== sink) return;
      this.#progress();
      this.#source.resume();
    });
    if (!hasRoom) this.#source.pause();
    this.#progress();
  };

  readonly #end = (): void => {
    copyTrailers(this.#source, this.#sink!);
    this.#sink!.end();
  };

  #progress(): void {
    this.#progressAt = performance.now();
    this.#onProgress();
  }
}
