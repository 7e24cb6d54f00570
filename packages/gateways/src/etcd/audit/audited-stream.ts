import type { CallContext, ServerStream } from '../grpc/method.ts';

/** Wraps a server stream to report each failure once, together with the request that caused it. */
export class AuditedStream<Response> implements ServerStream<Response> {
  readonly context: CallContext;
  readonly #stream: ServerStream<Response>;
  readonly refused: (request: unknown, error: unknown) => void;
  /** The client's most recent request. */
  lastRequest: unknown = {};
  hasFailed = false;

  constructor(stream: ServerStream<Response>, refused: (request: unknown, error: unknown) => void) {
    this.context = stream.context;
    this.#stream = stream;
    this.refused = refused;
  }

  /** Calls `open` and returns its result. An exception is reported as a failure and rethrown. */
  opened<T>(open: () => T): T {
    try {
      return open();
    } catch (error) {
      this.refused(this.lastRequest, error);
      throw error;
    }
  }

  fail(error: unknown): void {
    if (!this.hasFailed) this.refused(this.lastRequest, error);
    this.hasFailed = true;
    this.#stream.fail(error);
  }

  get congested(): boolean {
    return this.#stream.congested;
  }
  send(message: Response): void {
    this.#stream.send(message);
  }
  *sendInSlices(message: Response): Generator<undefined, void> {
    if (this.#stream.sendInSlices === undefined) this.#stream.send(message);
    else yield* this.#stream.sendInSlices(message);
  }
  hold(): void {
    this.#stream.hold();
  }
  release(): void {
    this.#stream.release();
  }
  end(): void {
    this.#stream.end();
  }
}
